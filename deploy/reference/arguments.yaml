# The effect of each queue argument, which its policy key shares.
x-expires: An unused queue is deleted after this time.
x-message-ttl: Messages that are older than this leave the queue, including those that were there before a policy.
x-dead-letter-exchange: Expired, rejected and dropped messages go to this exchange as [dead letters](../develop/queues.md#dead-letters).
x-dead-letter-routing-key: Dead letters get this routing key. It needs a dead letter exchange.
x-dead-letter-strategy: With `at-least-once`, the queue [keeps a dead letter](../develop/queues.md#dead-letters) that no target takes.
x-max-length: At most this many messages may be ready.
x-max-length-bytes: The ready bodies may have at most this size. A stream [deletes its oldest segments](../develop/streams.md#limits) beyond it.
x-max-in-memory-length: &none It has no effect.
x-max-in-memory-bytes: *none
x-max-priority: The queue delivers messages with a higher `priority` first, up to this priority.
x-overflow: A [full queue](../develop/queues.md#limits) drops its oldest message (the default), or refuses the new one.
x-queue-mode: *none
x-queue-version: *none
x-single-active-consumer: One consumer gets all messages, until it ends and the next takes over.
x-queue-type: The queue has the [type](../develop/queues.md#choose-a-type) `classic`, `quorum` or `stream`.
x-quorum-initial-group-size: The queue gets this many copies. A number above 7 counts as 7.
x-max-age: The stream deletes [segments](../develop/streams.md#limits) that are older than this.
x-stream-max-segment-size-bytes: A segment has this size, by default 500,000,000. The argument may be at most 3,000,000,000.
x-initial-cluster-size: A new stream gets this many copies. A number above 7 counts as 7.
x-delivery-limit: The queue [gives a message up](../develop/consuming.md#messages-that-always-fail) that was returned more often than this integer says. The value -1 removes the limit.
x-queue-leader-locator: With `client-local`, the declaring node leads a new queue. The other values choose the node with the fewest leaders.
x-queue-master-locator: This older name is used if no leader locator is set.
x-message-deduplication: The queue takes [each message once](../develop/exchanges.md#each-message-once).
x-deduplication-header: Deduplication compares the header of this name.
x-deduplication-window: A publish with the same `message_id` and content as an earlier one is [confirmed and dropped](../develop/exchanges.md#the-deduplication-window) for this many milliseconds.
x-delayed-retry-type: Returned messages [wait](../develop/consuming.md#messages-that-always-fail) before their next delivery. Below [level 4.3](../operate/compatibility-level.md#failed-deliveries), `failed` and `returned` mean `all`.
x-delayed-retry-min: A returned message waits this long for each failed delivery.
x-delayed-retry-max: A returned message waits at most this long.
x-requeue-to: A returned message goes to [this end of the queue](../develop/consuming.md#the-order-of-returned-messages), by default the front.
x-group-by: The messages of one key go to one consumer at a time, [in their order](../develop/consuming.md#message-groups).
x-group-window: This many messages of a key may be unacknowledged, by default 1. It needs `group-by` beside it, and a policy's window applies only with that policy's key.
x-consumer-timeout: A delivery may stay unacknowledged for this time. Only an integer has an effect.
x-replicas: A durable queue gets this many [copies](../operate/policies.md#copies), at most one on each disc node.
x-quorum-target-group-size: The queue gets exactly this many copies, even two. Only an integer has an effect, and one above 7 counts as 7.
x-member-placement-tag: The copies are [spread over the values](../operate/zones.md#spreading-by-another-tag) of the node tag with this name.

# The policy keys without a queue argument.
alternate-exchange: An exchange passes the messages that [match no binding](../develop/exchanges.md#messages-that-match-no-binding) to this one. Its argument of the same name wins.
ha-mode: RabbitMQ's key for mirroring sets the [copies](../operate/policies.md#copies) of a durable queue.
ha-params: The mode `exactly` needs a number here, and `nodes` a list of nodes.
ha-sync-mode: *none
ha-sync-batch-size: *none
ha-promote-on-shutdown: *none
ha-promote-on-failure: *none
stream-filter-size-bytes: *none
consumer-disconnected-timeout: This time replaces the [grace of consumers on a silent node](../develop/failover.md#consumers-on-a-silent-node).
x-cache-size: An exchange that [deduplicates](../develop/exchanges.md#each-message-once) remembers this many values. The key overrides the exchange's argument.
x-cache-ttl: An exchange that deduplicates remembers a value for this time. The key overrides the exchange's argument.
x-cache-persistence: *none
federation-upstream: The exchange or queue is [federated](../operate/federation.md) with this upstream.
federation-upstream-set: The exchange or queue is federated with the upstreams of this set.
federation-upstream-pattern: The exchange or queue is federated with the upstreams whose names match.
confirm-after: With `all-disc`, a confirm waits for [every copy](../develop/publishing.md#a-message-on-every-copy). The other values all mean `majority-disc`, which is the default.
min-confirm-discs: A durable queue [refuses publishes](../operate/confirms.md#refusing-publishes-instead) while fewer discs are available.
protected: The queue [cannot be deleted or purged](../operate/policies.md#protected-queues).
max-delivery-rate: The queue [delivers at most this many messages a second](../develop/consuming.md#pace-a-queue) to all its clients together.
max-unacked: All clients together [hold at most this many unacknowledged messages](../develop/consuming.md#pace-a-queue).
stuck-after: The queue [counts as stuck](../repair/message-accounting.md#stuck-queues) after this time, and with 0 never.
