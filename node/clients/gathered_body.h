#pragma once
// Moves a large body into its record, for protocols that can begin a record only when the whole
// message has arrived. Each turn copies a few slices and returns their pages to the system, so the
// body is in memory once and other clients are served meanwhile.

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node/clients/message_writer.h"

namespace warren::broker {

/// Call before `more` bytes are appended to a message that may grow to `most` bytes. A large
/// message gets all of its address space at once, because growing would copy it. Pages that are
/// never written take no memory.
void reserve_gathered(std::string& message, std::size_t more, std::size_t most);

/// Owner: the flow control's list of waiting publishers. It does nothing once the caller has
/// closed.
class GatheredBody {
 public:
  /// A smaller body is simply appended.
  static constexpr std::size_t kLargeBytes = 4 << 20;

  /// Appends `pieces` in later turns, and then calls `done`. The pieces lose their contents.
  /// Requires: MessageWriter::begin() has succeeded; the pieces stay valid until `done` is called
  /// or the caller is closed; the session takes no input until then.
  static std::weak_ptr<GatheredBody> move_to(MessageWriter& writer, Caller& caller,
                                             std::vector<std::string_view> pieces,
                                             std::function<void()> done);
  GatheredBody(MessageWriter& writer, Caller& caller, std::vector<std::string_view> pieces,
               std::function<void()> done);

  /// Moves the rest without waiting for further turns. Requires: the caller is not closed.
  void finish_now();

 private:
  static void go_on(const std::shared_ptr<GatheredBody>& body);
  void move_slice();

  MessageWriter& writer_;
  FlowControl& flow_;
  const std::weak_ptr<char> alive_;
  std::vector<std::string_view> pieces_;
  std::size_t next_{0};  // in pieces_
  std::function<void()> done_;
};

}  // namespace warren::broker
