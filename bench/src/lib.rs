//! Measures a simulated or real cluster under load.
//!
//! - [`Load`](load::Load) describes the topics, producers and consumers.
//! - [`plan`] takes the loads and the question from flags, a scenario or OpenMessaging files.
//! - [`BenchSession`](session::BenchSession) runs the clients on any engine, one stage at a time.
//! - [`question`] plans the stages needed to answer a question.
//! - [`queue`] gives the same jobs to a share group, a consumer group and RabbitMQ.
//! - [`calibrate`] fits a simulated machine to a real cluster.
//!
//! Sizing, RabbitMQ and the files of the OpenMessaging Benchmark have crates of their own, in the folders beside
//! this one.

pub mod amounts;
pub mod answer;
pub mod band;
pub mod calibrate;
mod formats;
pub mod highest_rate;
pub mod limits;
pub mod load;
mod memory;
pub mod meter;
pub mod miniature;
pub mod plan;
pub mod question;
pub mod queue;
pub mod scenario;
pub mod search;
pub mod session;
pub mod settings;
pub mod simulated;
pub mod steady;
