#pragma once
// Builds the small histories with which the checker's rules are tested.

#include <gtest/gtest.h>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {

/// Times are in seconds. The nodes 0 to 2 have one connection each, with the node's number.
class HistoryCheckerTest : public ::testing::Test {
 protected:
  using Answer = Delivery::Answer;

  HistoryCheckerTest() {
    history.queues = {{"work"}, {"other"}};
    history.connections = {{0}, {1}, {2}};
  }

  Queue& queue() { return history.queues.front(); }
  /// Node 0 confirms the message at once.
  Message& publish(int at) {
    history.messages.push_back({{0}, {{0, at * kSecond, at * kSecond}}});
    return history.messages.back();
  }
  /// The first attempt gets no answer from node 2, and its connection ends a second later.
  Message& publish_twice(int at) {
    Message& message = publish(at + 1);
    message.publishes.insert(message.publishes.begin(), Publish{2, at * kSecond});
    close(2, at + 1);
    return message;
  }
  /// A worker on node 1 answers a second later.
  Delivery& deliver(MessageId message, int at, Answer answer = Answer::acknowledged) {
    const Micros answered_at = answer == Answer::none ? kNever : (at + 1) * kSecond;
    history.deliveries.push_back(
        {message, 0, 1, at * kSecond, answer, answered_at, false, at * kSecond});
    return history.deliveries.back();
  }
  void redeliver(MessageId message, int at) { deliver(message, at).is_redelivered = true; }
  Request& request(Request::Kind kind, int at, std::optional<int> answered_at) {
    history.requests.push_back(
        {kind, 0, 2, at * kSecond, answered_at ? *answered_at * kSecond : kNever});
    return history.requests.back();
  }
  void set_fault(Fault::Kind kind, std::set<int> nodes, int from, int to) {
    history.faults = {{kind, std::move(nodes), {from * kSecond, to * kSecond}}};
  }
  void subscribe(ConnectionId connection, int at) {
    history.connections[connection].consumes = 0;
    history.connections[connection].subscribed_at = at * kSecond;
  }
  void close(ConnectionId connection, int at) {
    history.connections[connection].open.end = at * kSecond;
  }

  std::string broken() const {
    std::string names;
    for (const auto& [invariant, text] : check(history).violations)
      names += (names.empty() ? "" : " ") + invariant;
    return names;
  }

  History history;
};

}  // namespace warren::simulation::combined
