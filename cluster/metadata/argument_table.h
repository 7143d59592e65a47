#pragma once
// The table of queue arguments: a row for each one that means something to this broker. Declares,
// policies and the comparison with an existing queue all read these rows. An argument without a row
// is kept, shown and ignored, as RabbitMQ does it.

#include "cluster/metadata/argument_row.h"

namespace warren::metadata {

inline constexpr std::int64_t kExpiryMaxMs = 315'360'000'000;  // ten years
inline constexpr std::int64_t kSegmentBytesMax = 3'000'000'000;

namespace table {

using Kind = Values::Kind;

inline constexpr std::string_view kOverflows[] = {"drop-head", "reject-publish",
                                                  "reject-publish-dlx"};
inline constexpr std::string_view kStrategies[] = {"at-most-once", "at-least-once"};
inline constexpr std::string_view kModes[] = {"default", "lazy"};
inline constexpr std::string_view kLeaderLocators[] = {"client-local", "balanced", "random",
                                                       "min-masters", "least-leaders"};
inline constexpr std::string_view kMasterLocators[] = {"client-local", "balanced", "random",
                                                       "least-leaders", "min-masters"};
inline constexpr std::string_view kRetries[] = {"disabled", "all", "failed", "returned"};
inline constexpr std::string_view kEnds[] = {"front", "back"};

constexpr Values one_of(std::span<const std::string_view> words, std::string_view refusal = {}) {
  return {.kind = Kind::word, .words = words, .refusal = refusal};
}
constexpr Values number(Kind kind, std::uint64_t least, std::uint64_t most,
                        std::string_view refusal = {}) {
  return {.kind = kind, .least = least, .most = most, .refusal = refusal};
}
constexpr Values or_text(Values values) {
  values.also_as_text = true;
  return values;
}

inline constexpr Values kAny{}, kBoolean{Kind::boolean}, kInteger{Kind::integer};
inline constexpr Values kSwitch = or_text(kBoolean);
inline constexpr Values kText{Kind::text}, kShortText{Kind::text, 0, 255};
inline constexpr Values kCount{Kind::not_negative}, kSize{Kind::positive, 1};
inline constexpr Values kTtl =
    number(Kind::not_negative, 0, kExpiryMaxMs, "{{value_too_large,{}}}");
inline constexpr Values kExpiry = number(Kind::positive, 1, kExpiryMaxMs, "{{value_too_large,{}}}");
inline constexpr Values kPriority = number(Kind::not_negative, 0, 255, "{{max_value_exceeded,{}}}");
inline constexpr Values kVersion =
    number(Kind::not_negative, 1, 2, "\"unsupported queue version '{}'\"");
inline constexpr Values kCopies =
    number(Kind::positive, 1, 7, "\"expected at most 7 copies, got {}\"");
inline constexpr Values kAge{.kind = Kind::age, .refusal = "invalid_max_age"};
inline constexpr Values kOverflow = one_of(kOverflows, "invalid_overflow");
inline constexpr Values kStrategy = one_of(kStrategies, "invalid_dlx_strategy");
inline constexpr Values kMode = one_of(kModes, "\"unsupported queue mode '{}'\"");
inline constexpr Values kLeader = one_of(kLeaderLocators, "invalid_queue_locator_arg");
inline constexpr Values kMaster = one_of(kMasterLocators, "invalid_queue_locator_arg");
inline constexpr Values kRetry = one_of(kRetries, "invalid_delayed_retry_type");
inline constexpr Values kEnd = one_of(kEnds, "\"expected front or back, got '{}'\"");
inline constexpr Values kGroupBy{
    .kind = Kind::group_by,
    .refusal = "\"expected routing-key, header:NAME or group-id, got '{}'\""};
inline constexpr Values kGroupWindow =
    number(Kind::positive, 1, 65'535, "\"expected at most 65535 messages, got {}\"");

constexpr DecidesOn always(Decides who) { return {who, who, who}; }
inline constexpr DecidesOn kNobody = always(Decides::nobody), kArgument = always(Decides::argument),
                           kPolicy = always(Decides::policy), kLower = always(Decides::lower);
inline constexpr DecidesOn kLowerNotOnStreams{Decides::lower, Decides::lower, Decides::policy};
inline constexpr DecidesOn kPolicyNotOnClassic{Decides::argument, Decides::policy, Decides::policy};

// clang-format off
// Each row has the name, the queue types that accept it, its values, the types that compare it, the
// precedence, and the risks of a change. The second line has the policy key, its queue types, its
// values, their noun, and the rule for operator policies.
inline constexpr QueueArgument kRows[] = {
    {"x-expires",                       kNotStream,  kExpiry,   {kNotStream},  kLower, risk::kDrops,
     {"expires", kNotStream, kSize, "queue expiry", Operators::lower}},
    {"x-message-ttl",                   kNotStream,  kTtl,      {kNotStream},  kLower, risk::kRemoves,
     {"message-ttl", kNotStream, kCount, "message TTL", Operators::lower}},
    {"x-dead-letter-exchange",          kNotStream,  kText,     {kNotStream},  kArgument, risk::kRemoves,
     {"dead-letter-exchange", kNotStream, kShortText, "dead letter exchange name"}},
    {"x-dead-letter-routing-key",       kNotStream,  kText,     {kNotStream},  kArgument, risk::kRemoves,
     {"dead-letter-routing-key", kNotStream, kShortText, "dead letter routing key"},
     "x-dead-letter-exchange", "routing_key_but_no_dlx_defined"},
    // RabbitMQ has it for quorum queues only. The first release does not compare it on classic ones.
    {"x-dead-letter-strategy",          kNotStream,  kStrategy, {kQuorum},     kArgument, risk::kDrops,
     {"dead-letter-strategy", kNotStream, kStrategy, "dead letter strategy"}},
    {"x-max-length",                    kNotStream,  kCount,    {kNotStream},  kLower, risk::kRemoves | risk::kRefuses,
     {"max-length", kNotStream, kCount, "maximum length", Operators::lower}},
    {"x-max-length-bytes",              kEvery,      kCount,    {kEvery},      kLowerNotOnStreams, risk::kRemoves | risk::kRefuses,
     {"max-length-bytes", kEvery, kCount, "maximum length in bytes", Operators::lower}},
    // A policy with one of these two applies to classic queues, which may not be declared with them.
    {"x-max-in-memory-length",          kQuorum,     kCount,    {kQuorum},     kNobody, risk::kNone,
     {"max-in-memory-length", kNotStream, kCount, "maximum memory in messages", Operators::lower}},
    {"x-max-in-memory-bytes",           kQuorum,     kCount,    {kQuorum},     kNobody, risk::kNone,
     {"max-in-memory-bytes", kNotStream, kCount, "maximum memory in bytes", Operators::lower}},
    {"x-max-priority",                  kClassic,    kPriority, {kClassic},    kArgument, risk::kOrder},
    {"x-overflow",                      kNotStream,  kOverflow, {kNotStream},  kPolicyNotOnClassic, risk::kRemoves | risk::kRefuses,
     {"overflow", kNotStream, kOverflow, "overflow value", Operators::decide}},
    {"x-queue-mode",                    kClassic,    kMode,     {kClassic},    kNobody, risk::kNone,
     {"queue-mode", kClassic, kMode, "queue-mode value"}},
    // A policy with it applies to queues of every type.
    {"x-queue-version",                 kClassic,    kVersion,  {kClassic},    kNobody, risk::kNone,
     {"queue-version", kEvery, kVersion, "queue-version value", Operators::decide}},
    {"x-single-active-consumer",        kNotStream,  kBoolean,  {kNotStream},  kArgument, risk::kOrder | risk::kRefuses},
    // This argument selects the type, so it is read first and compared together with the type.
    {"x-queue-type",                    kEvery,      kAny,      {kEvery},      kArgument, risk::kAll},
    {"x-quorum-initial-group-size",     kQuorum,     kSize,     {kQuorum},     kArgument, risk::kFailover},
    {"x-max-age",                       kStream,     kAge,      {kStream},     kPolicy, risk::kDrops,
     {"max-age", kStream, kAge, "max age", Operators::decide}},
    // A declare refuses more than kSegmentBytesMax, as its last check. A policy accepts any number.
    {"x-stream-max-segment-size-bytes", kStream,     kCount,    {kStream},     kPolicy, risk::kNone,
     {"stream-max-segment-size-bytes", kStream, kCount, "segment size", Operators::decide}},
    {"x-initial-cluster-size",          kStream,     kSize,     {kStream},     kArgument, risk::kNone,
     {"initial-cluster-size", kStream, kCount, "initial cluster size"}},
    // A declare accepts any value, but only an integer has an effect.
    {"x-delivery-limit",                kNotStream,  kAny,      {kNotStream},  kLower, risk::kRemoves,
     {"delivery-limit", kNotStream, kInteger, "delivery limit", Operators::lower}},
    // Classic queues accept this argument but do not compare it.
    {"x-queue-leader-locator",          kEvery,      kLeader,   {kNotClassic}, kArgument, risk::kNone,
     {"queue-leader-locator", kEvery, kLeader, "queue leader locator value"}},
    {"x-queue-master-locator",          kClassic,    kMaster,   {kClassic},    kArgument, risk::kNone,
     {"queue-master-locator", kClassic, kMaster, "queue-master-locator value"}},

    // RabbitMQ 3.10 does not know the arguments from here on. Most are not compared.
    {"x-message-deduplication",         kNotStream,  kSwitch,   {},            kArgument, risk::kDrops,
     {"x-message-deduplication", kNotStream, kSwitch, "deduplication switch"}},
    {"x-deduplication-header",          kEvery,      kText,     {},            kArgument, risk::kDrops},
    {"x-deduplication-window",          kNotStream,  kExpiry,   {},            kArgument, risk::kDrops,
     {"deduplication-window", kNotStream, or_text(kSize), "deduplication window in milliseconds", Operators::decide}},
    {"x-delayed-retry-type",            kNotStream,  kRetry,    {},            kArgument, risk::kOrder,
     {"delayed-retry-type", kNotStream, kRetry, "delayed retry type", Operators::decide}},
    {"x-delayed-retry-min",             kNotStream,  kCount,    {},            kArgument, risk::kOrder,
     {"delayed-retry-min", kNotStream, or_text(kCount), "delayed retry minimum", Operators::decide}},
    {"x-delayed-retry-max",             kNotStream,  kCount,    {},            kArgument, risk::kOrder,
     {"delayed-retry-max", kNotStream, or_text(kCount), "delayed retry maximum", Operators::decide}},
    // The policy wins, so that an operator can change the order that a migration has chosen.
    {"x-requeue-to",                    kNotStream,  kEnd,      {},            kPolicy, risk::kOrder,
     {"requeue-to", kNotStream, kEnd, "end of a queue (front or back)", Operators::decide}},
    {"x-group-by",                      kNotStream,  kGroupBy,  {kNotStream}, kArgument, risk::kOrder | risk::kRefuses,
     {"group-by", kNotStream, kGroupBy, "key: use routing-key, header:NAME or group-id", Operators::decide}},
    {"x-group-window",                  kNotStream,  kGroupWindow, {kNotStream}, kArgument, risk::kOrder,
     {"group-window", kNotStream, or_text(kGroupWindow), "number of messages (1 to 65535)", Operators::decide},
     "x-group-by", "it needs the argument x-group-by"},
    // A declare accepts a value of any type for x-consumer-timeout and x-quorum-target-group-size,
    // but only an integer has an effect.
    {"x-consumer-timeout",              kEvery,      kAny,      {},            kLower, risk::kRefuses,
     {"consumer-timeout", kEvery, kCount, "consumer timeout", Operators::lower}},
    {"x-replicas",                      kEvery,      kCopies,   {kEvery}, kArgument, risk::kFailover,
     {"replicas", kEvery, or_text(kCopies), "number of replicas (1 to 7)", Operators::decide}},
    {"x-quorum-target-group-size",      kEvery,      kAny,      {},            kArgument, risk::kFailover,
     {"target-group-size", kQuorum, kSize, "target group size", Operators::decide}},
    {"x-member-placement-tag",          kEvery,      kAny,      {},            kArgument, risk::kFailover,
     {"member-placement-tag", kEvery, kShortText, "name of a node tag", Operators::decide}},
};
// clang-format on

}  // namespace table

constexpr std::span<const QueueArgument> queue_arguments() { return table::kRows; }

/// Looks up an argument at compile time. An unknown name is a compile error.
consteval const QueueArgument& queue_argument(std::string_view name) {
  for (const QueueArgument& row : table::kRows)
    if (row.name == name) return row;
  throw "this queue argument is not in the table";
}

/// Looks up an argument that a client sent. Returns null for an unknown name.
constexpr const QueueArgument* find_queue_argument(std::string_view name) {
  for (const QueueArgument& row : table::kRows)
    if (row.name == name) return &row;
  return nullptr;
}

}  // namespace warren::metadata
