#pragma once
// The defaults of the broker and its queues.

#include <cstdint>
#include <string_view>

namespace warren::defaults {

inline constexpr std::int64_t kOutputBuffer = 512 << 10;
inline constexpr std::int64_t kPermissionCache = 64;
inline constexpr std::int64_t kRegexMatchLimit = 20'000;
inline constexpr std::int64_t kMaxMessageSize = 128 << 20;
inline constexpr std::int64_t kConsumerTimeoutMs = 1'800'000;
inline constexpr std::int64_t kMinConfirmDiscs = 1;
inline constexpr std::int64_t kConsumerGraceMs = 15'000;
inline constexpr std::int64_t kQueueMemory = 16 << 20;
inline constexpr std::int64_t kQueuesMemory = 256 << 20;
inline constexpr std::int64_t kConsumerPrefetch = 0;
inline constexpr std::string_view kQueueType = "classic";
inline constexpr std::string_view kConfirmAfter = "majority-disc";
inline constexpr bool kHoldRunawayQueues = true;
inline constexpr std::int64_t kJournalBytes = 64 << 20;
inline constexpr std::int64_t kStoreWriteBuffer = 16 << 20;
inline constexpr std::string_view kAlarmScope = "cluster";

}  // namespace warren::defaults
