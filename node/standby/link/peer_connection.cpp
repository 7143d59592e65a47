#include "node/standby/link/peer_connection.h"

#include <utility>

namespace warren::standby {

PeerConnection::PeerConnection(SiteEnv& env, std::string address, const std::string& key)
    : address_(std::move(address)), conversation_([this](std::string head, std::string bytes) {
        if (!failure_) channel_->send(std::move(head), std::move(bytes));
      }) {
  const auto parsed = parse_address(address_);
  if (!parsed) {
    fail(parsed.error());
    return;
  }
  const auto on_frame = [this](std::string frame) {
    if (failure_) return;
    if (auto taken = conversation_.on_frame(std::move(frame)); !taken) fail(taken.error());
  };
  channel_ = env.dial(*parsed, key, {on_frame, [this](const Error& why) { fail(why); }});
  greet(env.catalogue().cluster());
}

void PeerConnection::greet(const metadata::ClusterDef& own) {
  conversation_.ask("hello", encode_hello(hello_of(own)), [this](const Result<Body>& answer) {
    auto hello = answer ? decode_hello(*answer) : Result<Hello>(answer.error());
    if (!hello) return fail(hello.error());
    hello_ = std::move(*hello);
  });
}

void PeerConnection::fail(const Error& why) {
  if (!failure_) failure_ = make_error(why.code, address_ + ": " + why.text);
}

}  // namespace warren::standby
