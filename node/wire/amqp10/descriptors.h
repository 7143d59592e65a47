#pragma once
// The numeric descriptors of the composite types that frames carry.

#include <cstdint>

namespace warren::amqp10::descriptor {

inline constexpr std::uint64_t kOpen = 0x10, kBegin = 0x11, kAttach = 0x12, kFlow = 0x13,
                               kTransfer = 0x14, kDisposition = 0x15, kDetach = 0x16, kEnd = 0x17,
                               kClose = 0x18, kError = 0x1d, kSource = 0x28, kTarget = 0x29,
                               kCoordinator = 0x30, kSaslMechanisms = 0x40, kSaslInit = 0x41,
                               kSaslChallenge = 0x42, kSaslResponse = 0x43, kSaslOutcome = 0x44;

}  // namespace warren::amqp10::descriptor
