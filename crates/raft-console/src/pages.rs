//! The `completions` and `man` commands, shared by all binaries. Both return the data for standard
//! output.

use std::path::PathBuf;

use clap::Command;
use clap_complete::Shell;

use crate::exit::Failure;

/// Print the completion script for a shell
#[derive(Debug, clap::Args)]
pub struct Completions {
    /// The shell to generate completions for
    #[arg(value_enum)]
    shell: Shell,
}

impl Completions {
    /// Returns the completion script for this binary.
    pub fn run(&self, mut program: Command) -> String {
        let name = program.get_name().to_owned();
        let mut script = Vec::new();
        clap_complete::generate(self.shell, &mut program, name, &mut script);
        String::from_utf8_lossy_owned(script)
    }
}

/// Print the man page, or write the pages for all commands
#[derive(Debug, clap::Args)]
pub struct ManPages {
    /// Write a page for each command into this directory, which is created if necessary [default:
    /// print the main page]
    dir: Option<PathBuf>,
}

impl ManPages {
    /// Writes all man pages, or returns the main one.
    pub fn run(&self, program: Command) -> Result<String, Failure> {
        let Some(dir) = &self.dir else {
            let mut page = Vec::new();
            clap_mangen::Man::new(program)
                .render(&mut page)
                .expect("writing to memory cannot fail");
            return Ok(String::from_utf8_lossy_owned(page));
        };
        let written = std::fs::create_dir_all(dir);
        written.and_then(|()| clap_mangen::generate_to(program, dir)).map_err(|error| {
            Failure::usage(format!("could not write the pages to {}: {error}", dir.display()))
                .hint("choose a writable directory")
        })?;
        Ok(String::new())
    }
}
