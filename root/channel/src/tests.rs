//! Two sides in one process, and what somebody in between can try.

use crate::{Called, Channel, ChannelError, Dialling, FRAME_BYTES_MAX};
use rhizome_block::{decode, encode};
use rhizome_identity::{DeviceId, OtherProtocol, SigningKeys};
use serde_bytes::ByteBuf;

fn keys(n: u8) -> SigningKeys {
    SigningKeys::from_secret([n; 32])
}

/// Both ends, and the three messages between them.
fn open(expected: Option<DeviceId>) -> Result<([Channel; 2], [Vec<u8>; 3]), ChannelError> {
    let (dialling, call) = Dialling::begin("link.rhizome", expected, &[1; 32]);
    let called = Called::hear(&call, &[2; 32])?;
    assert_eq!(called.name(), "link.rhizome");
    let (answered, answer) = called.answer(&keys(2));
    let (near, last) = dialling.finish(&answer, &keys(1))?;
    let far = answered.finish(&last)?;
    Ok(([near, far], [call, answer, last]))
}

#[test]
fn both_sides_know_each_other_and_frames_of_any_length_arrive() {
    let ([mut near, mut far], _) = open(Some(keys(2).device_id())).unwrap();
    assert_eq!([near.peer(), far.peer()], [keys(2).device_id(), keys(1).device_id()]);
    for length in [0, 1, 65_517, 65_518, 200_000, FRAME_BYTES_MAX] {
        let frame: Vec<u8> = (0..length).map(|n| n as u8).collect();
        let messages = near.seal(7, &frame).unwrap();
        let (last, parts) = messages.split_last().unwrap();
        assert!(parts.iter().all(|part| far.open(part).unwrap().is_none()));
        assert_eq!(far.open(last).unwrap(), Some((7, frame)));
    }
    assert!(matches!(near.seal(7, &vec![0; FRAME_BYTES_MAX + 1]), Err(ChannelError::TooLong)));
    let answer = far.seal(1, b"back").unwrap();
    assert_eq!(near.open(&answer[0]).unwrap(), Some((1, b"back".to_vec())));
}

#[test]
fn nobody_answers_for_another_device() {
    let expected = keys(3).device_id();
    let error = open(Some(expected)).err().unwrap();
    assert!(matches!(error, ChannelError::WrongKey { found, .. } if found == keys(2).device_id()));
}

#[test]
fn who_stands_between_passes_no_proof_on() {
    // It answers itself, and shows each side what the other one said.
    let (dialling, call) = Dialling::begin("link.rhizome", None, &[1; 32]);
    let (_, answer) = Called::hear(&call, &[2; 32]).unwrap().answer(&keys(2));
    let (other, _) = Dialling::begin("link.rhizome", None, &[9; 32]);
    assert!(matches!(other.finish(&answer, &keys(1)), Err(ChannelError::Noise { .. })));
    let (_, last) = dialling.finish(&answer, &keys(1)).unwrap();
    let (again, _) = Called::hear(&call, &[8; 32]).unwrap().answer(&keys(2));
    assert!(matches!(again.finish(&last), Err(ChannelError::Noise { .. })));
}

#[test]
fn a_changed_repeated_or_missing_message_ends_the_channel() {
    let ([mut near, mut far], [call, answer, last]) = open(None).unwrap();
    for (n, message) in [call, answer, last].into_iter().enumerate() {
        for at in [0, message.len() / 2, message.len() - 1] {
            let mut changed = message.clone();
            changed[at] ^= 1;
            assert!(heard_in_turn(n, &changed).is_err(), "message {n}, byte {at}");
        }
    }
    let messages: Vec<_> = (0..3).map(|n| near.seal(1, &[n]).unwrap().remove(0)).collect();
    assert!(far.open(&messages[0]).is_ok());
    assert!(far.open(&messages[0]).is_err(), "said twice");
    assert!(far.open(&messages[2]).is_err(), "one is missing");
}

/// Has the side whose turn it is hear another message than was said.
fn heard_in_turn(n: usize, message: &[u8]) -> Result<(), ChannelError> {
    let (dialling, call) = Dialling::begin("link.rhizome", None, &[1; 32]);
    if n == 0 {
        // What is not encrypted yet is covered by the answer.
        let (_, answer) = Called::hear(message, &[2; 32])?.answer(&keys(2));
        return dialling.finish(&answer, &keys(1)).map(drop);
    }
    let (answered, _) = Called::hear(&call, &[2; 32])?.answer(&keys(2));
    match n {
        1 => dialling.finish(message, &keys(1)).map(drop),
        _ => answered.finish(message).map(drop),
    }
}

#[test]
fn the_handshake_of_protocol_2_is_what_it_was() {
    let ([mut near, _], said) = open(None).unwrap();
    let mut said: Vec<ByteBuf> = said.into_iter().map(ByteBuf::from).collect();
    said.extend(near.seal(1, b"frame").unwrap().into_iter().map(ByteBuf::from));
    let stored = rhizome_fixture::read("channel-v2.cbor", || encode(&said).unwrap());
    let stored: Vec<ByteBuf> = decode(&stored).unwrap();
    assert_eq!(stored, said);
}

#[test]
fn a_caller_of_protocol_1_is_identified_and_gets_no_channel() {
    let said: Vec<ByteBuf> = decode(include_bytes!("../fixtures/channel-v1.cbor")).unwrap();
    let called = Called::hear(&said[0], &[2; 32]).unwrap();
    assert_eq!(called.other_protocol(), Some(OtherProtocol::Older));
    let error = called.answer(&keys(2)).0.finish(&said[2]).err().unwrap();
    let caller = keys(1).device_id();
    assert!(matches!(error, ChannelError::Protocol { device, .. } if device == caller), "{error}");
}
