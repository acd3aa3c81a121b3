//! Refuses deep nesting before a file is deserialized.
//!
//! The time for parsing a whole text grows with the square of its depth, and `serde_yaml` checks the
//! depth only afterwards. So this module runs the same parser step by step. It therefore counts the
//! levels of every notation, and nothing in quotes or comments.

use std::mem::MaybeUninit;

use libyaml_rs as yaml;

/// The maximum depth of lists and maps. No real file comes close.
pub(super) const NESTING_MAX: usize = 200;

/// Returns the line and the column, both from 1, of the first list or map that is nested too deeply.
/// The search ends at a syntax error, as the deserializer does.
#[expect(unsafe_code, reason = "the single steps of the parser have no safe interface")]
pub(super) fn find_excess(text: &str) -> Option<(usize, usize)> {
    let mut parser = MaybeUninit::<yaml::yaml_parser_t>::uninit();
    let mut event = MaybeUninit::<yaml::yaml_event_t>::uninit();
    let parser = parser.as_mut_ptr();
    let event = event.as_mut_ptr();
    let mut depth = 0_usize;
    let mut excess = None;
    // SAFETY: the parser is initialized before its first use, does not move, and is deleted before
    // `text` is released. An event is read only after a successful step, and is deleted once.
    unsafe {
        assert!(yaml::yaml_parser_initialize(parser).ok, "only a lack of memory makes this fail");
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
    let from_one = |number: u64| usize::try_from(number + 1).unwrap_or(usize::MAX);
    excess.map(|start| (from_one(start.line), from_one(start.column)))
}
