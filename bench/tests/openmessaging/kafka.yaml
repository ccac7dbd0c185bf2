name: Kafka, large batches
driverClass: io.openmessaging.benchmark.driver.kafka.KafkaBenchmarkDriver

replicationFactor: 3
reset: true

topicConfig: |
  min.insync.replicas=2
  flush.ms=0

commonConfig: |
  bootstrap.servers=kafka-1:9092, kafka-2:9092
  client.id=benchmark
  request.timeout.ms=60000
  default.api.timeout.ms=120000
  security.protocol=SASL_SSL
  sasl.mechanism=PLAIN

producerConfig: |
  # Batches of a megabyte.
  acks=all
  linger.ms=10
  batch.size=1048576
  compression.type=lz4
  send.buffer.bytes=1048576

consumerConfig: |
  auto.offset.reset=earliest
  enable.auto.commit=false
  max.partition.fetch.bytes=10485760
