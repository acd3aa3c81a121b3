//! Describes broken symbolic links. `ls` lists them, so a plain "no such file" error would be
//! confusing.

use std::path::Path;

/// The maximum number of links that the operating system follows.
const FOLLOWED_MAX: usize = 40;

/// Describes the target of a broken symbolic link. Returns `None` for anything else.
pub(super) fn describe_broken(path: &Path) -> Option<String> {
    let target_of = |link: &Path| {
        let target = std::fs::read_link(link).ok()?;
        Some(link.parent().map_or_else(|| target.clone(), |dir| dir.join(&target)))
    };
    let first = target_of(path)?;
    let mut last = first.clone();
    for _ in 0..FOLLOWED_MAX {
        match target_of(&last) {
            Some(next) => last = next,
            None => {
                let is_missing = matches!(last.try_exists(), Ok(false));
                let last = last.display();
                return is_missing
                    .then(|| format!("is a symbolic link to {last}, which does not exist"));
            }
        }
    }
    Some(format!("is a symbolic link to {}, and the links form a loop", first.display()))
}
