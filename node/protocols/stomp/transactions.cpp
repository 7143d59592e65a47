#include "node/protocols/stomp/transactions.h"

#include <fmt/format.h>

namespace warren::stomp {
namespace {

Refusal missing_transaction(const Frame& frame) {
  return {"Missing transaction",
          fmt::format("\"{}\" must include a 'transaction' header\n", frame.command)};
}

Refusal unknown_transaction(const std::string& name) {
  return {"Bad transaction", fmt::format("Invalid transaction identifier: {}\n", in_quotes(name))};
}

Refusal no_memory(const Error& error) { return {"Transaction too large", error.text, true}; }

}  // namespace

std::optional<Refusal> Transactions::begin(const Frame& frame) {
  const std::string* name = frame.find("transaction");
  if (name == nullptr) return missing_transaction(frame);
  if (open_.contains(*name))
    return Refusal{"Bad transaction",
                   fmt::format("The transaction \"{}\" has begun already.\n", *name)};
  if (open_.size() == kOpenMax)
    return Refusal{"Too many transactions",
                   fmt::format("At most {} transactions may be open.", kOpenMax), true};
  if (const auto room = charge_.add(name->size()); !room) return no_memory(room.error());
  open_[*name].bytes = name->size();
  return std::nullopt;
}

std::optional<Refusal> Transactions::keep(const Frame& frame) {
  const std::string* name = frame.find("transaction");
  if (name == nullptr) return missing_transaction(frame);
  const auto found = open_.find(*name);
  if (found == open_.end()) return unknown_transaction(*name);
  if (charge_.bytes() > kBytesMax)
    return Refusal{"Transaction too large",
                   fmt::format("The open transactions hold more than {} bytes.", kBytesMax), true};
  std::size_t bytes = sizeof frame + frame.body().size();
  for (const auto& header : frame.headers)
    bytes += sizeof header + header.first.size() + header.second.size();
  if (const auto room = charge_.add(bytes); !room) return no_memory(room.error());
  Open& open = found->second;
  open.frames.emplace_back(frame).own_body();
  open.sends += frame.command == "SEND" ? 1 : 0;
  open.bytes += bytes;
  return std::nullopt;
}

std::optional<Refusal> Transactions::end(const Frame& frame, std::list<Frame>& frames) {
  const std::string* name = frame.find("transaction");
  if (name == nullptr) return missing_transaction(frame);
  auto entry = open_.extract(*name);
  if (entry.empty()) return unknown_transaction(*name);
  ended_bytes_ = entry.mapped().bytes;
  charge_.release(ended_bytes_);
  frames.splice(frames.end(), entry.mapped().frames);
  return std::nullopt;
}

void Transactions::clear() {
  open_.clear();
  charge_.release(charge_.bytes());
}

std::size_t Transactions::count(bool sends) const {
  std::size_t count = 0;
  for (const auto& [name, open] : open_)
    count += sends ? open.sends : open.frames.size() - open.sends;
  return count;
}

}  // namespace warren::stomp
