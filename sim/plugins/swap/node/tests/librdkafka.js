// A stub of the native module of node-rdkafka and of Confluent's client. It keeps each client's config, and never connects.
class Native {
  constructor(config) {
    this.config = { ...config };
  }

  configureCallbacks() {}
  connect() {}
  setPollInBackground() {}
}

module.exports = { KafkaConsumer: Native, Producer: Native, features: () => "", topic: {} };
