//! Rejects deep nesting before a file is deserialized.
//!
//! Parsing takes time quadratic in the depth, and `serde_yaml` only checks the depth afterwards.
//! This module drives the same parser event by event, so it counts nesting in every notation, and
//! ignores quotes and comments.

use std::mem::MaybeUninit;

use libyaml_rs as yaml;

/// The maximum depth of lists and maps. No real file comes close.
pub(super) const NESTING_MAX: usize = 200;

/// Returns the one-based line and column of the first list or map that is nested too deeply. Like
/// the deserializer, stops at a syntax error.
#[expect(unsafe_code, reason = "the event parser has no safe interface")]
pub(super) fn find_too_deep(text: &str) -> Option<(usize, usize)> {
    let mut parser = MaybeUninit::<yaml::yaml_parser_t>::uninit();
    let mut event = MaybeUninit::<yaml::yaml_event_t>::uninit();
    let parser = parser.as_mut_ptr();
    let event = event.as_mut_ptr();
    let mut depth = 0_usize;
    let mut excess = None;
    // SAFETY: the parser is initialized before its first use, does not move, and is deleted before
    // `text` is released. An event is read only after a successful step, and is deleted once.
    unsafe {
        assert!(yaml::yaml_parser_initialize(parser).ok, "this only fails when out of memory");
        yaml::yaml_parser_set_encoding(parser, yaml::YAML_UTF8_ENCODING);
        yaml::yaml_parser_set_input_string(parser, text.as_ptr(), text.len() as u64);
        while excess.is_none() && yaml::yaml_parser_parse(parser, event).ok {
            let kind = (*event).type_;
            let start = (*event).start_mark;
            yaml::yaml_event_delete(event);
            match kind {
                yaml::YAML_SEQUENCE_START_EVENT | yaml::YAML_MAPPING_START_EVENT => depth += 1,
                yaml::YAML_SEQUENCE_END_EVENT | yaml::YAML_MAPPING_END_EVENT => depth -= 1,
                yaml::YAML_STREAM_END_EVENT => break,
                _ => (),
            }
            if depth > NESTING_MAX {
                excess = Some(start);
            }
        }
        yaml::yaml_parser_delete(parser);
    }
    let one_based = |number: u64| usize::try_from(number + 1).unwrap_or(usize::MAX);
    excess.map(|start| (one_based(start.line), one_based(start.column)))
}
