//! The `txn` command.

use std::ffi::OsString;

use bytes::Bytes;
use clap::Parser;
use raft_console::exit::ProgramExit;
use raft_output::{pair_json, printable};
use raft_sdk::internal::commands;
use raft_sdk::{Condition, Keys, LeaseId, Op, OpResult, Relation, Txn};
use serde_json::{Value, json};

use super::format::{Format, line, object, receipt_json};
use super::lease::lease_id;
use super::value::{Literals, ValueSource};
use super::{CommandOutput, Context, Failure, into_bytes};

#[derive(Debug, clap::Args)]
#[command(after_long_help = "\
Conditions:
  exists KEY               The key is set.
  missing KEY              The key is not set.
  value KEY = VALUE        The key has this value.
  version KEY = N          The key was put N times since its creation.
  mod-revision KEY = N     The key was last put at this revision.
  create-revision KEY = N  The key was created at this revision.

`!=`, `<` and `>` can be used instead of `=`.

Operations:
  put KEY VALUE [--lease ID]  Sets the key.
  get [--prefix] KEY          Reads the key, or all keys with this prefix.
  del [--prefix] KEY          Deletes them.

Words are split as in `sh`, so a value with spaces needs inner quotes. @FILE reads a value from a file, \
except after `--`, as in `put -- KEY VALUE` or `value -- KEY = VALUE`.

Examples:
  raft-client txn --then 'put a 1' --then 'put b \"two words\"'
  raft-client txn --if 'missing boss' --then 'put boss me' --else 'get boss'
  raft-client txn --if 'value a = 1' --then 'put a 2' --then 'del --prefix b/'")]
#[command(after_help = "\
Example:
  raft-client txn --if 'missing boss' --then 'put boss me' --else 'get boss'

`raft-client txn --help` lists all conditions and operations.")]
#[command(arg_required_else_help = true)]
pub(crate) struct TxnCommand {
    /// A condition. If repeated, all conditions must hold.
    #[arg(long = "if", value_name = "CONDITION")]
    conditions: Vec<String>,
    /// Operation to run if the conditions hold. Can be repeated.
    #[arg(long, value_name = "OPERATION")]
    then: Vec<String>,
    /// Operation to run otherwise. Can be repeated.
    #[arg(long = "else", value_name = "OPERATION")]
    otherwise: Vec<String>,
}

/// An operation, with the options of the command of the same name.
#[derive(Debug, Parser)]
#[command(no_binary_name = true, disable_help_flag = true, disable_help_subcommand = true)]
enum Operation {
    Put {
        key: OsString,
        #[arg(allow_negative_numbers = true)]
        value: OsString,
        #[arg(long, value_parser = lease_id)]
        lease: Option<LeaseId>,
    },
    Get(Operand),
    #[command(alias = "delete")]
    Del(Operand),
}

#[derive(Debug, clap::Args)]
struct Operand {
    key: OsString,
    #[arg(long)]
    prefix: bool,
}

const CONDITIONS: &str = "use `exists KEY`, `missing KEY`, or a comparison such as `value KEY = VALUE`, `version KEY > \
     3` or `mod-revision KEY = 17`";

const OPERATIONS: &str = "use `put KEY VALUE [--lease ID]`, `get [--prefix] KEY` or `del [--prefix] KEY`, with inner \
     quotes around a value with spaces: 'put KEY \"two words\"'";

impl TxnCommand {
    pub(crate) async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let mut inputs = 0;
        let mut value = |source: ValueSource| {
            inputs += usize::from(source == ValueSource::Stdin);
            if inputs > 1 {
                let message = "only one value can come from standard input".to_owned();
                return Err(Failure::usage(message, Some("read the others with @FILE")));
            }
            source.read(context)
        };
        let mut txn = Txn::new();
        for text in &self.conditions {
            txn = txn.when(condition(text, &mut value)?);
        }
        for text in &self.then {
            txn = txn.then(operation(text, &mut value)?);
        }
        for text in &self.otherwise {
            txn = txn.otherwise(operation(text, &mut value)?);
        }

        let outcome = commands::transact(&context.client, txn).await;
        let done = outcome
            .map_err(|error| Failure::from(error).context("could not run the transaction"))?;
        let result = done.value;
        let mut note = None;
        let data = if context.format == Format::Json {
            let results: Vec<Value> = result.results.iter().map(result_json).collect();
            let fields = json!({ "succeeded": result.succeeded, "revision": result.revision, "results": results });
            line(&object("raft-txn/1", fields, receipt_json(&done.receipt)))
        } else {
            let ran =
                if self.otherwise.is_empty() { "nothing was done" } else { "--else was executed" };
            note = (!result.succeeded).then(|| format!("a condition does not hold, so {ran}"));
            let pairs = result.results.iter().flat_map(|result| match result {
                OpResult::Read(pairs) => &pairs[..],
                _ => &[],
            });
            pairs
                .flat_map(|pair| {
                    format!("{}\t{}\n", printable(&pair.key), printable(&pair.value)).into_bytes()
                })
                .collect()
        };
        let code = if result.succeeded { ProgramExit::Done } else { ProgramExit::NotFound };
        let may_have_changed = !self.otherwise.is_empty();
        Ok(CommandOutput { note, code, may_have_changed, ..CommandOutput::from_data(data) })
    }
}

fn result_json(result: &OpResult) -> Value {
    match result {
        OpResult::Read(pairs) => {
            json!({ "op": "get", "pairs": pairs.iter().map(pair_json).collect::<Vec<_>>() })
        }
        OpResult::Deleted(count) => json!({ "op": "del", "deleted": count }),
        _ => json!({ "op": "put" }),
    }
}

fn condition(
    text: &str,
    value: &mut impl FnMut(ValueSource) -> Result<Bytes, Failure>,
) -> Result<Condition, Failure> {
    let invalid = || Failure::usage(format!("`{text}` is not a condition"), Some(CONDITIONS));
    let mut words = shell_words::split(text).map_err(|_unclosed| invalid())?;
    // A condition has two or four words, so `--` is a separator only if it is an extra word.
    let mut literals = Literals::default();
    if words.len() % 2 == 1
        && let Some(separator) = words.iter().position(|word| word == "--")
    {
        literals = Literals::of(&words);
        words.remove(separator);
    }
    let (target, key, relation, operand) = match &words[..] {
        [word, key] if word == "exists" => return Ok(Condition::exists(key.clone())),
        [word, key] if word == "missing" => return Ok(Condition::missing(key.clone())),
        [target, key, relation, operand] => (target, key.clone(), relation, operand),
        _ => return Err(invalid()),
    };
    let relation = match relation.as_str() {
        "=" | "==" => Relation::Equal,
        "!=" => Relation::NotEqual,
        "<" => Relation::Less,
        ">" => Relation::Greater,
        _ => return Err(invalid()),
    };
    let number = || operand.parse().map_err(|_no_number| invalid());
    Ok(match target.as_str() {
        "value" => {
            Condition::value(key, relation, value(ValueSource::of_last(operand.into(), literals))?)
        }
        "version" => Condition::version(key, relation, number()?),
        "mod-revision" | "mod_revision" => Condition::mod_revision(key, relation, number()?),
        "create-revision" | "create_revision" => {
            Condition::create_revision(key, relation, number()?)
        }
        _ => return Err(invalid()),
    })
}

fn operation(
    text: &str,
    read: &mut impl FnMut(ValueSource) -> Result<Bytes, Failure>,
) -> Result<Op, Failure> {
    let invalid = || Failure::usage(format!("`{text}` is not an operation"), Some(OPERATIONS));
    let words = shell_words::split(text).map_err(|_unclosed| invalid())?;
    let mut read = |value| read(ValueSource::of_last(value, Literals::of(&words)));
    let keys = |Operand { key, prefix }| {
        if prefix { Keys::prefix(into_bytes(key)) } else { Keys::one(into_bytes(key)) }
    };
    Ok(match Operation::try_parse_from(&words).map_err(|_error| invalid())? {
        Operation::Put { key, value, lease: None } => Op::put(into_bytes(key), read(value)?),
        Operation::Put { key, value, lease: Some(lease) } => {
            Op::put_with_lease(into_bytes(key), read(value)?, lease)
        }
        Operation::Get(operand) => Op::get(keys(operand)),
        Operation::Del(operand) => Op::delete(keys(operand)),
    })
}
