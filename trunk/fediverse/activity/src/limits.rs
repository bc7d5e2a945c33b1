//! The limits of an account. They bound the memory of its state, which a node loads whole.

/// The characters of an own post, with its content warning, or of a biography.
pub const POST_CHARS_MAX: usize = 5_000;
/// The pictures of an own post.
pub const MEDIA_MAX: usize = 4;
/// The options of a poll.
pub const POLL_OPTIONS_MAX: usize = 20;
/// The mentions of a post, and its hashtags. Each mention costs a lookup and a delivery.
pub const MENTIONS_MAX: usize = 50;
/// Followers, including those that await approval.
pub const FOLLOWERS_MAX: usize = 10_000;
/// Followed accounts.
pub const FOLLOWS_MAX: usize = 2_000;
/// Entries of all kinds, without tombstones.
pub const ENTRIES_MAX: usize = 100_000;
/// The JSON form of one entry.
pub const ENTRY_BYTES_MAX: usize = 256 << 10;
/// The home timeline, and the notifications.
pub const FEED_ITEMS_MAX: usize = 2_000;
/// The age at which feed items expire.
pub const FEED_AGE_MS_MAX: u64 = 30 * crate::time::DAY_MS;
/// Mentions in one hour from one domain's accounts that are neither followed nor followers.
pub const STRANGER_MENTIONS_MAX: usize = 20;
/// The entries and bytes of strangers' messages that the pod keeps.
pub const STRANGERS_KEPT_MAX: (usize, usize) = (10_000, 16 << 20);
/// One domain's share of [`STRANGERS_KEPT_MAX`].
pub const DOMAIN_KEPT_MAX: (usize, usize) = (2_000, 4 << 20);
/// The recorded likes of one post, and likewise its boosts and voters.
pub const REACTIONS_MAX: usize = 10_000;
/// Unfinished tasks at which other servers can add no more.
pub const TASKS_MAX: usize = 20_000;
/// The missing ancestors that one refresh of a thread fetches.
pub const THREAD_ANCESTORS_MAX: usize = 20;
/// The replies, at any depth, that one refresh of a thread fetches.
pub const THREAD_REPLIES_MAX: usize = 100;
/// The pages that are read of one `replies` collection.
pub const THREAD_PAGES_MAX: usize = 10;
/// The HTTP requests of one refresh of a thread, with those for authors and redirects.
pub const THREAD_REQUESTS_MAX: usize = 300;
/// The body of an inbox request.
pub const INBOX_BYTES_MAX: usize = 256 << 10;
/// Remote HTML is cut here before it is parsed.
pub const HTML_BYTES_MAX: usize = 32 << 10;
/// An id or a link.
pub const URL_BYTES_MAX: usize = 2_048;
