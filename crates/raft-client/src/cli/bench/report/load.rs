//! Describes a run's workload.

use chaos_files::load_report::Load;
use raft_bench::{Plan, System};

/// Describes a plan's workload.
pub(crate) fn describe_load(plan: &Plan, connections: usize) -> Load {
    let shape = &plan.shape;
    let system = match plan.system {
        System::Raft => "raft",
        System::Etcd => "etcd",
    };
    let consistency = plan.reads.consistency.name();
    let read_from = plan.reads.from.name();
    let mut load = Load {
        system: system.into(),
        mix: shape.mix.to_string(),
        concurrency: plan.concurrency,
        pipeline: plan.pipeline,
        connections,
        value_bytes_min: shape.sizes.min,
        value_bytes_max: shape.sizes.max,
        key_bytes: shape.key_size,
        keys: shape.keys,
        key_choice: shape.choice.to_string(),
        rate_per_s: plan.pace.map(|pace| pace.rate),
        arrivals: plan.pace.map(|pace| pace.arrivals.to_string()),
        consistency: consistency.into(),
        read_from: read_from.into(),
        warmup: plan.warmup,
        seed: shape.seed,
    };
    if plan.readers > 0 {
        let plural = if plan.readers == 1 { "" } else { "s" };
        load.mix = format!("{} +{} reader{plural}", load.mix, plan.readers);
    }
    if plan.write_once {
        load.keys = 0;
        load.key_choice = Load::ONCE.into();
    }
    if !plan.clients.is_empty() {
        load.system = Load::CLIENT.into();
        load.connections = 0;
        load.consistency = "unknown".into();
        load.read_from = "clients".into();
    }
    load
}
