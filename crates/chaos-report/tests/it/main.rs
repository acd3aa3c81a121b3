//! Integration tests.

#[cfg(test)]
mod browser;
#[cfg(test)]
mod compare;
#[cfg(test)]
mod damage;
#[cfg(test)]
mod dashboard;
#[cfg(test)]
mod elections;
#[cfg(test)]
mod foreign;
#[cfg(test)]
mod golden;
#[cfg(test)]
mod hostile;
#[cfg(test)]
mod long;
#[cfg(test)]
mod numbers;
#[cfg(test)]
mod outages;
#[cfg(test)]
mod picture;
#[cfg(test)]
#[path = "generated/released.rs"]
mod released;
#[cfg(test)]
mod sections;
#[cfg(test)]
mod support;
