#pragma once
// The bytes of a frame from which named bodies have been cut out. The envelope lists each body
// once, with its bytes or only by its name, and says where the bodies belong. Pure.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/rope.h"
#include "cluster/raft/types.h"
#include "storage/api/named_bodies.h"

namespace warren::replica {

/// The first bytes of an envelope around a frame of frame.h, and around one of repair_frame.h.
inline constexpr std::string_view kGroupsEnvelope = "WB";
inline constexpr std::string_view kRepairEnvelope = "WQ";

struct BodyEnvelope {
  struct Body {
    storage::BodyName name{};
    std::uint32_t size{0};
    raft::Slice value;  ///< empty if the receiver is expected to have the body
  };
  /// A slot is a log entry or a snapshot piece of the inner frame. Slots are numbered from 0.
  struct Use {
    std::uint32_t slot{0};
    std::uint32_t offset{0};  ///< in the bytes that the slot has in the inner frame
    std::uint32_t body{0};
  };

  std::vector<Body> bodies;
  std::vector<Use> uses;  ///< ascending by slot and offset
  /// Bodies that the receiver of this envelope must send with their bytes the next time.
  std::vector<storage::BodyName> wanted;
  std::shared_ptr<const std::string> inner;  ///< set only by decode_envelope()
};

Rope encode_envelope(std::string_view magic, const BodyEnvelope& envelope, const Rope& inner);
/// Values point into `bytes`. Errors: corruption, unsupported. Safe on any bytes.
Result<BodyEnvelope> decode_envelope(const std::shared_ptr<const std::string>& bytes);

}  // namespace warren::replica
