#include "node/protocols/stomp/handshake.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "base/plumbing/strings.h"

namespace warren::stomp {
namespace {

Millis whole_seconds(Millis interval) {
  return interval == 0 ? 0 : std::max<Millis>(interval / 1000, 1) * 1000;
}

std::optional<HeartBeats> heart_beats_of(std::string_view text) {
  constexpr std::uint64_t kLongest = 65'535'000;
  std::vector<Millis> intervals;
  for (std::string_view part : split(text, ',')) {
    while (part.starts_with(' ')) part.remove_prefix(1);
    const auto number = number_from<std::uint64_t>(part);
    if (!number) return std::nullopt;
    intervals.push_back(static_cast<Millis>(std::min(*number, kLongest)));
  }
  if (intervals.size() != 2) return std::nullopt;
  const Millis receive = whole_seconds(intervals[0]);
  return HeartBeats{whole_seconds(intervals[1]), receive, 2 * std::max(receive, intervals[0])};
}

}  // namespace

OrRefusal<ConnectRequest> read_connect(const Frame& frame, const broker::StompOptions& options,
                                       const broker::PeerInfo& peer) {
  ConnectRequest request;
  if (const std::string* accepted = frame.find("accept-version")) {
    const auto version = negotiate(*accepted);
    if (!version)
      return Refusal{"Version mismatch", fmt::format("Supported versions are {}\n", kAllVersions)};
    request.version = *version;
  }
  if (const std::string* text = frame.find("heart-beat")) {
    const auto heart_beats = heart_beats_of(*text);
    if (!heart_beats) return invalid_header("heart-beat", "two numbers with a comma between them");
    request.heart_beats = *heart_beats;
  }
  const std::string* host = frame.find("host");
  request.vhost = host != nullptr ? *host : options.default_vhost;

  // A claim without a password counts as proved, so only a certificate may leave it out.
  const std::string* login = frame.find("login");
  const std::string* passcode = frame.find("passcode");
  if (login == nullptr && options.ssl_cert_login && !peer.cert_login.empty()) {
    request.mechanism = "EXTERNAL";
    request.claim.user = peer.cert_login;
  } else if (login == nullptr && options.http_login) {
    request.claim = {options.http_login->first, options.http_login->second};
  } else if (login == nullptr && !options.default_user) {
    return Refusal{"Bad CONNECT", "Missing login or passcode header(s)"};
  } else {
    request.claim.user = login != nullptr ? *login : *options.default_user;
    const bool is_default = request.claim.user == options.default_user;
    request.claim.password = passcode != nullptr ? *passcode
                             : is_default        ? options.default_pass.value_or("")
                                                 : "";
  }
  return request;
}

std::string connected_frame(const ConnectRequest& request, const std::string& session_id,
                            const std::string& server) {
  std::string frame = "CONNECTED\n";
  if (!server.empty()) append_header(frame, Version::v1_0, "server", server);
  frame += fmt::format("session:{}\nheart-beat:{},{}\nversion:{}\n\n", session_id,
                       request.heart_beats.send, request.heart_beats.receive,
                       version_name(request.version));
  return frame.append(kFrameEnd);
}

}  // namespace warren::stomp
