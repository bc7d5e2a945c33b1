//! What timelines, conversations and other servers are shown.

use super::*;

const DI: &str = "https://c.test/di";

fn follow(state: &mut State, id: &str, follow: Follow) {
    write(state, &Edit::put(id, Item::Follow(follow), NOW)).unwrap();
}

fn reply(id: &str, author: &str, to: &str, parent: &str) -> Value {
    let mut reply = note(id, author, to);
    reply["inReplyTo"] = json!(parent);
    reply
}

fn home(state: &State) -> Vec<String> {
    state.feed.home.keys().filter_map(|id| Some(timeline::home(state, *id)?.uri)).collect()
}

fn activities(state: &State) -> Vec<Value> {
    let due = state.deliveries.due(NOW);
    let tasks = due.flat_map(|(target, cursor)| cursor.tasks.iter().map(move |it| (target, *it)));
    tasks.filter_map(|(target, task)| render::task(state, task, target, "", NOW)).collect()
}

#[test]
fn a_deletion_has_the_audience_of_its_post() {
    use Visibility::{Direct, Followers, Public, Unlisted};
    for visibility in [Public, Unlisted, Followers, Direct] {
        let (mut state, mention) = (account(), Mention { actor: CY.into(), handle: "cy".into() });
        let mut parent = note(NOTE, BO, render::PUBLIC);
        parent["audience"] = json!(DI);
        receive(&mut state, BO, "Create", &parent).unwrap();
        let answer =
            |it: &mut Post| (it.mentions, it.in_reply_to) = (vec![mention], Some(NOTE.into()));
        write(&mut state, &post(visibility, answer)).unwrap();
        let audiences = |state: &State| {
            let all = activities(state).into_iter();
            Vec::from_iter(all.map(|it| ["to", "cc", "audience"].map(|name| it[name].clone())))
        };
        let created = audiences(&state);
        assert_eq!(created[0][2] == DI, visibility.is_open());
        assert_eq!(sent(&mut state).contains(&format!("Create {DI}")), visibility.is_open());
        write(&mut state, &Edit::delete(Kind::Post, "1", NOW)).unwrap();
        assert_eq!(audiences(&state), created, "{visibility:?}");
    }
}

#[test]
fn replies_are_paged_and_only_open_ones_are_listed() {
    let mut state = account();
    write(&mut state, &post(Visibility::Public, |_| ())).unwrap();
    let (uri, ids) =
        (state.address.post(1), Vec::from_iter((0..45).map(|it| format!("{BO}/{it}"))));
    for (id, to) in ids.iter().map(|it| (it.as_str(), render::PUBLIC)).chain([(NOTE, ANA)]) {
        receive(&mut state, BO, "Create", &reply(id, BO, to, &uri)).unwrap();
    }
    let first = &render::note(&state, 1, Viewer::Owner, NOW).unwrap()["replies"]["first"];
    let after = first["next"].as_str().unwrap().rsplit('/').next().unwrap().parse().unwrap();
    let last = render::replies_page(&state, 1, after, Viewer::Anonymous).unwrap();
    assert_eq!([&first["items"], &last["items"]], [&json!(ids[..40]), &json!(ids[40..])]);
    assert!(last["next"].is_null());
    write(&mut state, &Edit::put(BO, Item::Block(Mark::default()), NOW)).unwrap();
    assert_eq!(render::replies(&state, 1, Viewer::Anonymous).unwrap()["totalItems"], 0);
}

#[test]
fn the_home_timeline_shows_a_post_once_and_no_reply_to_a_blocked_account() {
    let mut state = account();
    follow(&mut state, CY, Follow::default());
    receive(&mut state, BO, "Create", &note(NOTE, BO, render::PUBLIC)).unwrap();
    for booster in [BO, CY] {
        receive(&mut state, booster, "Announce", &json!(NOTE)).unwrap();
    }
    let answer = reply("https://b.test/2", BO, render::PUBLIC, &format!("{DI}/statuses/1"));
    receive(&mut state, BO, "Create", &answer).unwrap();
    assert_eq!((state.feed.home.len(), home(&state).len()), (4, 2));
    for (key, item) in
        [(DI, Item::Block(Mark::default())), ("c.test", Item::DomainBlock(Mark::default()))]
    {
        let mut state = state.clone();
        write(&mut state, &Edit::put(key, item, NOW)).unwrap();
        assert_eq!(home(&state), [NOTE]);
    }
}

#[test]
fn changing_a_follows_settings_sends_nothing_and_keeps_its_activity() {
    let mut state = account();
    follow(&mut state, BO, Follow { created_ms: 9, notifies: true, ..Follow::default() });
    assert_eq!(state.follow(BO), Some(&Follow { notifies: true, ..Follow::default() }));
    assert!(sent(&mut state).is_empty());
    let answer = reply("https://b.test/2", BO, render::PUBLIC, DI);
    for object in [note(NOTE, BO, render::PUBLIC), answer] {
        receive(&mut state, BO, "Create", &object).unwrap();
    }
    let all = state.feed.notifications.values().filter(|it| it.kind == NotificationKind::Status);
    assert_eq!(Vec::from_iter(all.map(|it| it.post.as_deref())), [Some(NOTE)]);
}

#[test]
fn default_settings_are_not_stored() {
    let mark = Mark { created_ms: 1, author: None };
    let stored = json!(mark).to_string();
    assert_eq!(json!(serde_json::from_str::<Mute>(&stored).unwrap()).to_string(), stored);
    assert_eq!(
        json!(Follow::default()),
        json!({ "created_ms": 0, "handle": "", "accepted": false })
    );
}

#[test]
fn a_conversation_ends_with_its_last_reply_even_in_a_cycle_or_out_of_order() {
    let mut state = account();
    let [a, b, c, d] = ["a", "b", "c", "d"].map(|it| format!("{BO}/{it}"));
    let posts = [reply(&b, BO, ANA, &a), note(&a, BO, ANA), reply(&c, BO, ANA, &d)];
    for object in posts.into_iter().chain([reply(&d, BO, ANA, &c)]) {
        receive(&mut state, BO, "Create", &object).unwrap();
    }
    let last = |state: &State| {
        Vec::from_iter(conversation::all(state).into_values().map(|it| it.last.uri))
    };
    assert_eq!(last(&state), [b, d]);
    write(&mut state, &Edit::put(BO, Item::Mute(Mute::default()), NOW)).unwrap();
    assert!(last(&state).is_empty());
}

#[test]
fn hashtags_of_stored_posts_are_read_from_their_text() {
    let mut state = account();
    let old = |it: &mut Post| (it.text, it.tags) = ("#विज्ञान".into(), vec!["विज".into()]);
    write(&mut state, &post(Visibility::Public, old)).unwrap();
    let note = render::note(&state, 1, Viewer::Anonymous, NOW).unwrap();
    let url = hashtag::url("https://social.a.test", "विज्ञान");
    assert_eq!(note["tag"], json!([{ "type": "Hashtag", "href": url, "name": "#विज्ञान" }]));
    assert!(note["content"].as_str().unwrap().contains(&format!(r#"<a href="{url}""#)));
}

#[test]
fn a_refresh_does_not_revert_an_undated_edit() {
    let (mut state, mut served) = (account(), note(NOTE, BO, render::PUBLIC));
    let mut edited = served.clone();
    edited["content"] = json!("second");
    receive(&mut state, BO, "Create", &served).unwrap();
    receive(&mut state, BO, "Update", &edited).unwrap();
    served["likes"] = json!({ "totalItems": 3 });
    for (updated, expected) in [(None, "second"), (Some(time::format(NOW)), "first")] {
        served["updated"] = json!(updated);
        let fetched = parse::note(&served, &actor(BO), NOW).unwrap().note;
        let changes = inbox::refreshed(&state, &actor(BO), &fetched, NOW);
        commit(&mut state, changes);
        let status = state.status(NOTE).unwrap();
        assert_eq!((status.post.html.as_str(), state.counts(&status).likes), (expected, 3));
    }
}
