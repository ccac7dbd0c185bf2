# A shop's orders at a fixed rate, as the OpenMessaging Benchmark describes it.

name: Orders, 2 topics with 8 partitions

topics: 2
partitionsPerTopic: 8
keyDistributor: "KEY_ROUND_ROBIN"

messageSize: 64
payloadFile: "payload/order.data"

subscriptionsPerTopic: 2
consumerPerSubscription: 4
producersPerTopic: 3

producerRate: 50000

consumerBacklogSizeGB: 0
testDurationMinutes: 5
