#pragma once
// Requests and answers over one connection between two clusters. Many requests may be open at once,
// and their answers may come in any order. README.md describes the frames. Pure.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "node/standby/link/site_env.h"

namespace warren::standby {

/// Owner: the connection. After its destruction no reply is called and no answer is sent.
class Conversation {
 public:
  /// Sends one frame, which consists of both parts.
  using Send = std::function<void(std::string head, std::string bytes)>;
  using Serve = std::function<void(const std::string& method, Body request, Reply reply)>;
  /// A peer that has more requests open than this breaks the protocol. A primary that does not
  /// offer `read_ahead` allows only 16.
  static constexpr std::size_t kOpenMax = 32;

  /// `serve` is empty on the side that only asks.
  explicit Conversation(Send send, Serve serve = {})
      : send_(std::move(send)), serve_(std::move(serve)) {}

  void ask(std::string_view method, Body request, Reply reply);
  /// A reply may destroy this object. Errors: corruption; the connection must then be closed.
  Result<void> on_frame(std::string frame);

 private:
  enum class Kind : std::uint8_t { request = 1, answer = 2 };
  void send(Kind kind, std::uint32_t id, std::string_view method, Body body);

  const Send send_;
  const Serve serve_;
  std::map<std::uint32_t, Reply> asked_;
  std::uint32_t next_id_{1};
  std::size_t serving_{0};
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::standby
