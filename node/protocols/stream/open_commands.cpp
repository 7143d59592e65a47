#include "node/protocols/stream/open_commands.h"

#include "node/broker/broker.h"
#include "node/clients/waiting_frames.h"

namespace warren::stream_protocol {

/// A callback may keep a command for longer than its memory account exists.
OpenCommands::~OpenCommands() {
  for (const auto& command : overtaken_) command->charge.clear();
}

void OpenCommands::begin(std::string_view frame) {
  if (current_->busy) {
    const stream_wire::Command& command = current_->command;
    const std::size_t views =
        command.streams.size() + command.binding_keys.size() + 2 * command.properties.size();
    current_->charge.set(client_.broker().memory().account(MemoryUse::unread_input),
                         sizeof(OpenCommand) + sizeof(Subjects) + current_->frame.size() +
                             views * sizeof(std::string_view));
    overtaken_.push_back(std::exchange(current_, std::make_shared<OpenCommand>()));
  }
  current_->frame = std::string(frame);
  current_->subjects = nullptr;
}

void OpenCommands::end_current() {
  current_->busy = false;
  current_->charge.clear();
  std::erase(overtaken_, current_);
}

bool OpenCommands::is_full() const {
  constexpr std::size_t kOvertakenMax = 64;
  // A new login decides the permissions of all later frames.
  if (current_->busy && current_->command.key == stream_wire::Key::sasl_authenticate) return true;
  std::size_t bytes = 0;
  for (const auto& command : overtaken_) bytes += command->charge.bytes();
  return overtaken_.size() >= kOvertakenMax || bytes >= broker::waiting_bytes_max(client_);
}

std::vector<OpenCommand*> OpenCommands::all() const {
  std::vector<OpenCommand*> open;
  open.reserve(overtaken_.size() + 1);
  for (const auto& command : overtaken_) open.push_back(command.get());
  if (current_->busy) open.push_back(current_.get());
  return open;
}

}  // namespace warren::stream_protocol
