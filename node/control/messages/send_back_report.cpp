#include "node/control/messages/send_back_report.h"

#include <array>

namespace warren::server {
namespace {

struct OutcomeWords {
  std::string_view name, description;
};

/// In the order of LetterOutcome.
constexpr std::array<OutcomeWords, 10> kOutcomeWords{{
    {"sent", ""},
    {"missing", ""},
    {"no_history", "no x-death header names another queue"},
    {"forbidden", "the user may not write to the queue, the exchange or the topic"},
    {"no_queue", "the queue does not exist"},
    {"unreachable", "the queue cannot be reached"},
    {"blocked", "the queue's publishers are blocked"},
    {"full", "the queue is full"},
    {"refused", "the queue has refused a message"},
    {"unconfirmed", "the queue has not confirmed in time, and may still do so"},
}};

}  // namespace

std::string_view outcome_name(LetterOutcome outcome) {
  return kOutcomeWords.at(static_cast<std::size_t>(outcome)).name;
}

LetterOutcome outcome_named(std::string_view name) {
  for (std::size_t i = 0; i < kOutcomeWords.size(); ++i)
    if (kOutcomeWords[i].name == name) return static_cast<LetterOutcome>(i);
  return LetterOutcome::unconfirmed;
}

void SendBackReport::add(const std::string& queue, LetterOutcome outcome, std::uint64_t messages) {
  if (outcome == LetterOutcome::missing) {
    missing_ += messages;
    return;
  }
  std::pair key(outcome, queue);
  if (rows_.size() >= kRowsMax && !rows_.contains(key)) key.second.clear();
  rows_[key] += messages;
}

std::uint64_t SendBackReport::counted() const {
  std::uint64_t sum = missing_;
  for (const auto& [key, messages] : rows_) sum += messages;
  return sum;
}

boost::json::object SendBackReport::to_json() const {
  std::uint64_t sent = 0, kept = 0;
  boost::json::array queues;
  for (const auto& [key, messages] : rows_) {
    const OutcomeWords& words = kOutcomeWords.at(static_cast<std::size_t>(key.first));
    (key.first == LetterOutcome::sent ? sent : kept) += messages;
    queues.push_back(boost::json::object{{"queue", key.second},
                                         {"outcome", words.name},
                                         {"messages", messages},
                                         {"description", words.description}});
  }
  return {{"sent", sent}, {"kept", kept}, {"missing", missing_}, {"queues", std::move(queues)}};
}

}  // namespace warren::server
