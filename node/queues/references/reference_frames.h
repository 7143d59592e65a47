#pragma once
// The bytes of a frame with references, and of the frames that ask for missing bodies and bring
// them. README.md has the formats. Pure.

#include <boost/container/static_vector.hpp>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/queues/references/body_transport.h"

namespace warren::references {

/// The first byte of a frame. No frame of Raft or of a pipe begins with one of these.
enum class FrameKind : std::uint8_t { envelope = 0xE1, request = 0xE2, answer = 0xE3 };
/// Nothing if the frame is a plain one.
std::optional<FrameKind> kind_of(std::string_view frame);

/// The two kinds of traffic that carry bodies. The frames of each keep their order.
enum class Traffic : std::uint8_t { replication, pipes };

/// A larger frame is sent as it is.
inline constexpr std::size_t kRestoredBytesMax = 32 << 20;

/// The first node that sends a body names it. A name is never used again.
struct BodyName {
  std::uint64_t node{0}, incarnation{0}, number{0};
  // NOLINTNEXTLINE(modernize-use-nullptr): the generated code compares with 0.
  auto operator<=>(const BodyName&) const = default;
};

/// Some nodes that have been sent a body, or have sent it.
using Holders = boost::container::static_vector<raft::NodeId, 8>;

/// One body of a frame.
struct Mention {
  enum class Form : std::uint8_t {
    bytes,  ///< the frame contains the body
    name,   ///< the receiver has had the body lately
    place,  ///< the receiver has the body only in its copy of a queue
  };

  Form form{Form::bytes};
  std::uint32_t offset{0};  ///< in the frame from which the referenced bodies are cut out
  std::uint32_t size{0};
  std::uint32_t checksum{0};
  BodyName name;
  Holders holders;  ///< other than the sender and the receiver
  LogPlace place;
};

/// Returns the bytes that follow the frame in an envelope. The envelope's kind takes the place of
/// the frame's `first_byte`.
std::string encode_trailer(char first_byte, std::span<const Mention> mentions);
/// Turns an envelope back into its frame, without moving the bytes. The mentions ascend by offset,
/// and lie within the frame. Returns nothing if the envelope is malformed.
std::optional<std::vector<Mention>> open_envelope(std::string& envelope);

struct BodyRequest {
  Traffic traffic{Traffic::replication};
  Mention::Form form{Mention::Form::name};  ///< of the references that could not be resolved
  std::vector<BodyName> names;
};
std::string encode_request(const BodyRequest& request);
std::optional<BodyRequest> decode_request(std::string_view frame);

struct BodyAnswer {
  BodyName name;
  std::string_view body;  ///< empty if the sender no longer has it
};
/// The body follows these bytes.
std::string encode_answer_head(const BodyName& name);
std::optional<BodyAnswer> decode_answer(std::string_view frame);

}  // namespace warren::references
