#pragma once
// The protocol headers and the frames of AMQP 1.0. Pure.
// Source: OASIS AMQP 1.0, part 2, sections 2.2 and 2.3.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/result.h"

namespace warren::amqp10 {

inline constexpr std::string_view kSaslHeader{"AMQP\3\1\0\0", 8};
inline constexpr std::string_view kAmqpHeader{"AMQP\0\1\0\0", 8};
inline constexpr std::string_view kEmptyFrame{"\0\0\0\x08\2\0\0\0", 8};
inline constexpr std::size_t kFrameHeaderBytes = 8;
/// Every peer has to accept frames of this size.
inline constexpr std::uint32_t kFrameSizeLeast = 512;

enum class FrameType : std::uint8_t { amqp = 0, sasl = 1 };

struct Frame {
  std::size_t size{0};  ///< with the header; 0 if the frame has not arrived completely
  FrameType type{FrameType::amqp};
  std::uint16_t channel{0};
  std::string_view body;  ///< empty in a frame that only keeps the connection alive
};

/// Reads the frame at the start of `bytes`. A size above `size_max` is refused as soon as the
/// header has arrived. Errors: corruption.
Result<Frame> read_frame(std::string_view bytes, std::uint32_t size_max);

/// Writes kFrameHeaderBytes bytes. `size` includes them.
void write_frame_header(char* at, std::size_t size, FrameType type, std::uint16_t channel);

inline constexpr std::size_t kTransferFrontBytes = 33;

/// The fields of a transfer that the server sends. The delivery tag is the delivery id.
struct TransferFront {
  std::uint16_t channel{0};
  std::uint32_t handle{0}, delivery_id{0};
  bool settled{false}, more{false};
};

/// Writes the kTransferFrontBytes bytes that precede a payload of this size.
void write_transfer_front(char* at, const TransferFront& front, std::size_t payload_size);

}  // namespace warren::amqp10
