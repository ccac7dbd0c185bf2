/**
 * Puts Trial in place of Spring's embedded Kafka and Testcontainers' Kafka. It has no public API.
 *
 * <p>Neither library lets another broker in. So before the tests load, one of the {@link trial.swap.Entries} defines the libraries'
 * classes with hooks in a few methods. The types stay the same, and everything that is built on them keeps working.
 *
 * <p>The same classes make the agent that the binary carries. Its entry is {@link trial.swap.Agent}, and it also reports how clients are built.
 *
 * <p>Invariant: a class whose name ends in {@code Patches} mentions no type of a library. The JVM might load that type to verify
 * the class, and a loaded class cannot be patched. For the same reason, hooks are lambdas and not method references.
 */
package trial.swap;
