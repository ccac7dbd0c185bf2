// Patches the client libraries, so that each producer and consumer is tagged and reported. Each patch takes the exports
// of a module that preload.js names, and returns the new ones. If a release differs from the known ones, less is reported.
const { Built } = require("./built.js");

/** @typedef {any} Internal The libraries publish no types for their inner modules. */

const KAFKAJS_DEFAULTS = {
  producer: { "enable.idempotence": false, retries: 5, "request.timeout.ms": 30_000 },
  consumer: {
    "auto.offset.reset": "latest",
    "enable.auto.commit": true,
    "isolation.level": "read_committed",
    "session.timeout.ms": 30_000,
    "heartbeat.interval.ms": 3000,
    "request.timeout.ms": 30_000,
  },
};
/** The options that each function of KafkaJS reads. It ignores others, such as `fromBeginning` in `consumer`. */
const OPTIONS = {
  producer: ["idempotent", "maxInFlightRequests", "transactionalId", "transactionTimeout"],
  consumer: ["groupId", "heartbeatInterval", "maxInFlightRequests", "readUncommitted", "sessionTimeout"],
  subscribe: ["fromBeginning"],
  run: ["autoCommit", "autoCommitInterval"],
};
/** @type {Record<string, string>} The other names that librdkafka has for a setting. */
const ALIASES = { "max.in.flight": "max.in.flight.requests.per.connection", "queue.buffering.max.ms": "linger.ms" };
/** librdkafka's settings for topics. If a client has a topic map, it silently ignores them in the first map. */
const TOPIC_SETTING = /^(acks|request\.required\.acks|(request|message|delivery)\.timeout\.ms|auto\.offset\.reset)$/;

/** @type {{ built: Built, shared?: Internal } | undefined} The client that KafkaJS is building right now. */
let building;
/** @type {Map<unknown, Built>} The clients of Confluent's promise interface, by their tagged id. */
const promised = new Map();

/** @param {Internal} Kafka */
function kafkaJs(Kafka) {
  for (const kind of /** @type {const} */ (["producer", "consumer"])) {
    Kafka.prototype[kind] = new Proxy(Kafka.prototype[kind], {
      apply(build, kafka, args) {
        /** @type {NonNullable<typeof building>} */
        const current = { built: new Built() };
        let client;
        try {
          building = current;
          client = Reflect.apply(build, kafka, args);
        } finally {
          building = undefined;
        }

        const retry = kind === "producer" ? { ...current.shared?.retry, ...args[0]?.retry } : undefined;
        const given = fromKafkaJs({
          ...pick(args[0], OPTIONS[kind]),
          requestTimeout: current.shared?.requestTimeout,
          retry,
        });
        current.built.report({ kind, library: "kafkajs", given, defaults: KAFKAJS_DEFAULTS[kind] });
        if (kind === "consumer") {
          amendOnCall(client, "subscribe", current.built, { "auto.offset.reset": "latest" });
          amendOnCall(client, "run", current.built, { "enable.auto.commit": true });
        }
        return client;
      },
    });
  }
  return Kafka;
}

/**
 * @param {Internal} consumer
 * @param {"subscribe" | "run"} method
 * @param {Built} built
 * @param {Record<string, unknown>} defaults
 */
function amendOnCall(consumer, method, built, defaults) {
  const original = consumer?.[method];
  if (typeof original !== "function") return;

  const amending = new Proxy(original, {
    apply(call, self, args) {
      built.amend({ given: fromKafkaJs(pick(args[0], OPTIONS[method])), defaults });
      return Reflect.apply(call, self, args);
    },
  });
  Reflect.set(consumer, method, amending);
}

/**
 * The clients of one `Kafka` share its client id, but each has a `Cluster` of its own.
 * @param {Internal} Cluster
 */
function kafkaJsCluster(Cluster) {
  return new Proxy(Cluster, {
    construct(target, args, newTarget) {
      if (!building) return Reflect.construct(target, args, newTarget);

      const [shared, ...rest] = args;
      building.shared = shared;
      const clientId = building.built.tagged(shared?.clientId ?? "kafkajs");
      return Reflect.construct(target, [{ ...shared, clientId }, ...rest], newTarget);
    },
  });
}

/**
 * Every client of node-rdkafka, and of Confluent's fork of it, calls this base constructor once.
 * @param {Internal} Client
 * @param {object} [defaultTopicConfig]
 */
function callbackClient(Client, defaultTopicConfig) {
  return new Proxy(Client, {
    apply(target, client, args) {
      const [config, nativeClass, topicConfig, ...rest] = args;
      const kind = (client?.produce && "producer") || (client?.subscribe && "consumer");
      if (!kind || !config) return Reflect.apply(target, client, args);

      const settings = fromBothMaps(config, topicConfig ?? defaultTopicConfig);
      const outer = promised.get(config["client.id"]);
      if (outer) {
        outer.amend({ defaults: settings });
        return Reflect.apply(target, client, args);
      }

      const built = new Built();
      const tagged = { ...config, "client.id": built.tagged(config["client.id"] ?? "rdkafka") };
      const result = Reflect.apply(target, client, [tagged, nativeClass, topicConfig, ...rest]);
      built.report({ kind, library: "librdkafka", given: settings });
      return result;
    },
  });
}

/**
 * Unlike Confluent's fork, node-rdkafka always has a topic map.
 * @param {Internal} Client
 */
function nodeRdkafkaClient(Client) {
  return callbackClient(Client, {});
}

/**
 * Confluent's promise interface builds a callback client when it connects. That one amends the report.
 * @param {Internal} exported
 */
function promiseClient(exported) {
  const name = exported.Producer ? "Producer" : "Consumer";
  exported[name] = new Proxy(exported[name], {
    construct(target, [config, ...rest], newTarget) {
      const built = new Built();
      const clientId = built.tagged(config?.["client.id"] ?? config?.kafkaJS?.clientId ?? "rdkafka");
      const client = Reflect.construct(target, [{ ...config, "client.id": clientId }, ...rest], newTarget);

      const block = config?.kafkaJS ?? {};
      const own = { acks: block.acks, "max.poll.interval.ms": block.rebalanceTimeout };
      const given = {
        ...own,
        ...fromKafkaJs({ ...block, requestTimeout: block.timeout }),
        ...fromLibrdkafka({ ...config }),
      };
      built.report({ kind: name.toLowerCase(), library: "confluent-javascript", given });
      promised.set(clientId, built);
      return client;
    },
  });
  return exported;
}

/** @param {Internal} options */
function fromKafkaJs(options) {
  /** @type {(flag: unknown, ifSet: string, ifCleared: string) => string | undefined} */
  const choose = (flag, ifSet, ifCleared) => {
    if (flag === undefined) return undefined;
    return flag ? ifSet : ifCleared;
  };

  return {
    "auto.commit.interval.ms": options.autoCommitInterval,
    "auto.offset.reset": choose(options.fromBeginning, "earliest", "latest"),
    "enable.auto.commit": choose(options.autoCommit, "true", "false"),
    "enable.idempotence": choose(options.idempotent, "true", "false"),
    "group.id": options.groupId,
    "heartbeat.interval.ms": options.heartbeatInterval,
    "isolation.level": choose(options.readUncommitted, "read_uncommitted", "read_committed"),
    "max.in.flight.requests.per.connection": options.maxInFlightRequests,
    "request.timeout.ms": options.requestTimeout,
    retries: options.retry?.retries,
    "session.timeout.ms": options.sessionTimeout,
    "transaction.timeout.ms": options.transactionTimeout,
    "transactional.id": options.transactionalId,
  };
}

/**
 * @param {Record<string, unknown>} config
 * @param {Record<string, unknown> | undefined} topicConfig
 */
function fromBothMaps(config, topicConfig) {
  const settings = fromLibrdkafka(config);
  if (!topicConfig) return settings;

  const kept = Object.entries(settings).filter(([name]) => !TOPIC_SETTING.test(name));
  return { ...Object.fromEntries(kept), ...fromLibrdkafka(topicConfig) };
}

/** @param {Record<string, unknown>} config */
function fromLibrdkafka(config) {
  const entries = Object.entries(config).map(([name, value]) => [ALIASES[name] ?? name.replace(/^topic\./, ""), value]);
  return Object.fromEntries(entries);
}

/**
 * @param {Internal} options
 * @param {string[]} names
 */
function pick(options, names) {
  return Object.fromEntries(names.map((name) => [name, options?.[name]]));
}

module.exports = { callbackClient, kafkaJs, kafkaJsCluster, nodeRdkafkaClient, promiseClient };
