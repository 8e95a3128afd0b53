//! The time to plan for 10,000 and for 100,000 partitions, in a cluster that has grown from 21 to 30 brokers in three racks:
//! `cargo run --release -p kraft-model --example plan_cost`.

use std::time::Instant;

use kraft_model::NodeId;
use kraft_model::balance::{Host, Placed, Planner, Standing};

fn main() {
    let host =
        |id| Host { id: NodeId(id), rack: Some((id % 3).to_string()), standing: Standing::Open };
    let (hosts, mut random): (Vec<_>, _) =
        ((0..30).map(host).collect(), fastrand::Rng::with_seed(1));
    let mut placed = |first: i32| Placed {
        replicas: (first..first + 3).map(|id| NodeId(id % 21)).collect(),
        bytes: random.u64(1_000_000..2_000_000) << random.u32(0..10),
    };
    let clusters: [Vec<_>; 2] =
        [10_000, 100_000].map(|count| (0..count).map(&mut placed).collect());
    for _ in 0..5 {
        let [small, large] = clusters.each_ref().map(|partitions| {
            let began = Instant::now();
            let mut planner = Planner::new(&hosts, partitions);
            planner.balance();
            assert!(!planner.moves().is_empty());
            began.elapsed()
        });
        println!("{small:.1?} and {large:.1?}: {:.1}", large.div_duration_f64(small));
    }
}
