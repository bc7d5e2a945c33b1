//! The forms that other servers give attachments, HTML and discovery documents.

use super::*;

fn attached(kind: &str, content: &str, attachment: Value) -> Post {
    let mut object = note(NOTE, BO, render::PUBLIC);
    (object["type"], object["content"]) = (json!(kind), json!(content));
    object["attachment"] = attachment;
    parse::note(&object, &actor(BO), NOW).unwrap().note.post
}

fn media(attachment: Value) -> Media {
    attached("Note", "", attachment).media.remove(0)
}

#[test]
fn alternative_text_is_the_summary_or_else_the_name() {
    for (summary, expected) in
        [(json!("Bees"), "Bees"), (json!(""), "a.jpg"), (json!(null), "a.jpg")]
    {
        let media = media(json!({ "url": NOTE, "name": "a.jpg", "summary": summary }));
        assert_eq!(media.description, expected);
    }
}

#[test]
fn the_kind_of_media_is_derived_if_its_type_is_missing() {
    let file = json!({ "type": "Link", "href": NOTE, "mediaType": "video/mp4" });
    let cases = [
        (json!({ "type": "Image", "url": NOTE }), "image/*"),
        (
            json!({ "type": "Video", "url": NOTE, "mediaType": "application/octet-stream" }),
            "video/*",
        ),
        (json!({ "type": "Audio", "url": { "href": NOTE } }), "audio/*"),
        (json!({ "type": "Document", "url": "https://b.test/a.PNG?b.mp4" }), "image/*"),
        (json!({ "type": "Link", "href": NOTE, "mediaType": "Image/PNG" }), "image/png"),
        (json!({ "url": [{ "href": BO, "mediaType": "text/html" }, file] }), "video/mp4"),
        (json!({ "type": "Document", "url": "https://b.mov" }), ""),
    ];
    for (attachment, expected) in cases {
        assert_eq!(media(attachment).media_type, expected);
    }
}

#[test]
fn the_icon_is_the_preview() {
    for icon in [json!(BO), json!({ "url": BO }), json!([{ "url": { "href": BO } }])] {
        assert_eq!(media(json!({ "url": NOTE, "icon": icon })).preview.as_deref(), Some(BO));
    }
    assert_eq!(media(json!({ "url": NOTE, "icon": "javascript:a" })).preview, None);
}

#[test]
fn an_attached_link_appears_in_the_text_once() {
    let link = json!({ "type": "Link", "href": "https://c.test/?a&b" });
    for (kind, content) in [("Page", ""), ("Note", "<a href='https://c.test/?a&amp;b'>c</a>")] {
        let post = attached(kind, content, link.clone());
        assert_eq!(post.html.matches(r#"href="https://c.test/?a&amp;b""#).count(), 1);
        assert_eq!(post.media, []);
    }
    assert_eq!(attached("Note", "", json!({ "type": "Link", "href": "javascript:a" })).html, "");
}

#[test]
fn blocks_stay_separate() {
    let cases = [
        (
            "<h2>Plan</h2><h3 id=a>Monday</h3>b",
            "<p><strong>Plan</strong></p><p><strong>Monday</strong></p><p>b</p>",
        ),
        ("<div><div>a</div>\n<div>b</div></div>", "<p>a</p><p>b</p>"),
        ("<table><tr><th>a<td>b<tr><td>c</table>", "<p>a b </p><p>c </p>"),
        ("<dl><dt>a<dd>b</dl><hr><p>c</p>", "<p>a</p><p>b</p><p>c</p>"),
        ("<ul><li><h1>a</h1></li></ul>", "<ul><li><p><strong>a</strong></p></li></ul>"),
        ("<p>&lt;h1&gt;</p><p></p>", "<p>&lt;h1&gt;</p><p></p>"),
    ];
    for (html, expected) in cases {
        assert_eq!(html::sanitize(html), expected);
        assert_eq!(html::sanitize(expected), expected);
    }
}

#[test]
fn host_meta_names_the_webfinger_endpoint() {
    let find = |document: &str| parse::host_meta(document.as_bytes(), "acct:bo@b.test");
    let documents = [
        r#"<?xml version="1.0"?><XRD><!-- <Link rel="lrdd" template="https://c.test/{uri}"/> -->
            <Link rel="lrdd" type="application/xrd+xml" template="https://c.test/{uri}"/>
            <Link template='https://s.b.test/f?a&amp;r={uri}' rel='lrdd'></Link></XRD>"#,
        r#"{"links":[{"rel":"lrdd","template":"https://s.b.test/f?a&r={uri}"}]}"#,
    ];
    for document in documents {
        assert_eq!(find(document).unwrap(), "https://s.b.test/f?a&r=acct%3Abo%40b.test");
    }
    for template in ["file:///{uri}", "https://c.test/", "{uri}"] {
        assert_eq!(find(&format!(r#"<XRD><Link rel="lrdd" template="{template}"/></XRD>"#)), None);
    }
}
