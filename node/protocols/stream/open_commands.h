#pragma once
// The commands of a connection that have begun and not ended. One of them is the current command.

#include <bitset>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/broker/client.h"
#include "node/wire/stream/commands.h"

namespace warren::stream_protocol {

/// The subscriptions, publishers and streams that a frame concerns. Streams are hashed, so a
/// collision makes a frame wait without need.
using Subjects = std::bitset<4096>;

struct OpenCommand {
  std::string frame;  ///< the views of `command` point into it
  stream_wire::Command command;
  bool busy{false};
  std::unique_ptr<Subjects> subjects;  ///< set when another frame asks to overtake it
  MemoryCharge charge;                 ///< set while it is overtaken
};

/// Owner: the session.
class OpenCommands {
 public:
  explicit OpenCommands(const broker::Client& client) : client_(client) {}
  ~OpenCommands();
  OpenCommands(const OpenCommands&) = delete;
  OpenCommands& operator=(const OpenCommands&) = delete;

  OpenCommand& current() const { return *current_; }
  /// Makes a copy of the frame the current command. The previous one stays open if it is busy.
  void begin(std::string_view frame);
  void end_current();
  bool any() const { return current_->busy || !overtaken_.empty(); }
  /// Whether no further command may begin.
  bool is_full() const;
  std::vector<OpenCommand*> all() const;

  /// Wraps a callback, so that the command that is current now is current again during its call.
  template <class Callback>
  auto resuming(Callback callback) {
    return [this, command = current_, callback = std::move(callback)](const auto& result) {
      auto other = std::exchange(current_, command);
      callback(result);
      current_ = std::move(other);
    };
  }

 private:
  const broker::Client& client_;
  std::shared_ptr<OpenCommand> current_{std::make_shared<OpenCommand>()};
  std::vector<std::shared_ptr<OpenCommand>> overtaken_;
};

}  // namespace warren::stream_protocol
