//! Names and records, checked against a record that kubo signed.

use super::*;

/// Written by `ipfs name publish` of kubo 0.40.1, with V1 and V2 signatures.
const KUBO_RECORD: &[u8] = include_bytes!("../../fixtures/kubo.ipns-record");
const KUBO_NAME: &str = "k51qzi5uqu5dlynuggalvh5lqg69ok74phfrizhry8ugvxeaaeo8mf850ty7g2";
const VALUE: &str = "/ipfs/bafybeihfik6557vhj5qmamgd5o73qjqamu2jwvvh6xjmqr6stsqpd6ytzi";

#[test]
fn names_parse_in_three_bases() {
    let name: Name = KUBO_NAME.parse().unwrap();
    assert_eq!(name.to_string(), KUBO_NAME);
    assert_eq!(name.peer_id(), "12D3KooWRRbepr3Zbo11MfeZ8HqTsdAkLAXHmQf5r2ZhdHHHs26V");
    assert_eq!(name.peer_id().parse(), Ok(name));
    let base32 = "bafzaajaiaejcbz7f4d4sdlgtvem4y6xoavvykotreuy66yvcqvzne65auvcrhzzs";
    assert_eq!(base32.parse(), Ok(name));
    for text in ["", "example.org", &VALUE[6..], &KUBO_NAME[..60]] {
        assert!(text.parse::<Name>().is_err(), "{text}");
    }
}

/// Derives each of the specification's six test cases from kubo's record.
#[test]
fn the_cases_of_the_specification_get_their_verdicts() {
    let verdict = |change: fn(&mut Envelope)| {
        let mut envelope = Envelope::decode(KUBO_RECORD).unwrap();
        change(&mut envelope);
        Record::verify(&KUBO_NAME.parse().unwrap(), &envelope.encode_to_vec())
            .map(|record| (record.value, record.ttl_ms))
    };
    let valid = Ok((VALUE.to_owned(), 300_000));
    let v1_only = verdict(|it| (it.signature_v2, it.data) = (Vec::new(), Vec::new()));
    assert_eq!(v1_only, Err(invalid("it has no V2 signature")));
    assert_eq!(verdict(|_| ()), valid);
    let broken_value = verdict(|it| it.value[9] ^= 1);
    assert_eq!(broken_value, Err(invalid("its V1 fields differ from the signed data")));
    let broken_v2 = verdict(|it| it.signature_v2[0] ^= 1);
    assert_eq!(broken_v2, Err(invalid("its signature does not match the name")));
    assert_eq!(verdict(|it| it.signature_v1[0] ^= 1), valid);
    let v2_only = verdict(|it| {
        let Envelope { signature_v2, data, .. } = it.clone();
        *it = Envelope { signature_v2, data, ..Envelope::default() };
    });
    assert_eq!(v2_only, valid);
}

#[test]
fn a_signed_record_verifies_only_unchanged_and_under_its_name() {
    let record = Record {
        value: VALUE.into(),
        sequence: 7,
        expires_ms: 1_800_000_000_123,
        ttl_ms: 60_000,
        extension: Some(vec![1, 2]),
    };
    let (name, bytes) = (Name::from_seed(&[1; 32]), record.sign(&[1; 32]).unwrap());
    assert_eq!(Record::verify(&name, &bytes).as_ref(), Ok(&record));
    assert!(Record::verify(&Name::from_seed(&[2; 32]), &bytes).is_err());
    for at in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[at] ^= 1;
        assert!(Record::verify(&name, &changed).is_err(), "byte {at}");
    }
    let oversized = Record { extension: Some(vec![0; RECORD_BYTES_MAX]), ..record };
    assert!(matches!(oversized.sign(&[1; 32]), Err(Error::Limit { .. })));
}
