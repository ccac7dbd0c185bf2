//! Names this build of Trial.

use std::sync::LazyLock;

use trial_runner::spec::Build;

/// The running build.
pub static BUILD: LazyLock<Build> = LazyLock::new(|| Build::new(env!("CARGO_PKG_VERSION"), COMMIT));

/// The commit that it was built from.
pub const COMMIT: &str = env!("TRIAL_COMMIT");

/// The kind of build, such as `release`.
pub const PROFILE: &str = env!("TRIAL_BUILD");

/// The clients of a real benchmark.
#[derive(Clone, Copy)]
pub enum Clients {
    /// Producers and consumers.
    Kafka,
    /// The workers of a comparison of queues, RabbitMQ's too.
    Queues,
}

/// Names the build of a real benchmark, and warns if it slows the clients down.
pub fn note(profile: &str, clients: Clients) -> String {
    let slow_part = match (profile, clients) {
        ("dist" | "pgo", _) | ("release", Clients::Kafka) => {
            return format!("This is Trial's {profile} build.");
        }
        ("release", Clients::Queues) => "workers and RabbitMQ client",
        _ => "clients",
    };
    format!(
        "This is Trial's {profile} build, whose {slow_part} are slow. For high rates, use cargo build --profile dist."
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_build_with_slow_clients_gets_a_warning() {
        let warns =
            |profile| [Clients::Kafka, Clients::Queues].map(|it| note(profile, it).contains("are slow"));
        assert_eq!(["dist", "release", "debug"].map(warns), [[false, false], [false, true], [true, true]]);
    }
}
