#include "node/http/handlers/live.h"

#include <fmt/format.h>

#include "node/http/handlers/handlers.h"

namespace warren::http {

namespace {

constexpr std::size_t kStreamsMax = 64;
constexpr std::size_t kEventMax = 4 << 20;
constexpr std::chrono::seconds kEvery{1};
constexpr Millis kTrusted = 4'000;  // the interval between checks of the credentials

thread_local std::size_t streams = 0;  // a node's loop has its own thread

}  // namespace

Live::Live(CallRef call, Request view)
    : call_(std::move(call)), view_(std::move(view)), timer_(call_->node.loop().io()) {
  ++streams;
  trusted_until_ = call_->node.loop().steady_ms() + kTrusted;
}

Live::~Live() { --streams; }

bool Live::full() { return streams >= kStreamsMax; }

void Live::begin() {
  Response response;
  response.live = true;
  response.content_type = "text/event-stream";
  response.headers.emplace_back("x-accel-buffering", "no");  // a proxy passes events on at once
  response.more = [self = shared_from_this()](std::string& out, const auto& wake) {
    return self->write(out, wake);
  };
  call_->respond(std::move(response));
}

/// Called when the client has taken what was written before.
Next Live::write(std::string& out, const std::function<void()>& wake) {
  if (!event_.empty()) {
    out += std::exchange(event_, {});
    return ended_ ? Next::end : Next::now;
  }
  if (!call_->serving()) return Next::end;
  wake_ = wake;
  std::exchange(begun_, true) ? tick() : look();
  return Next::later;
}

void Live::tick() {
  timer_.expires_after(kEvery);
  timer_.async_wait([weak = weak_from_this()](boost::system::error_code ec) {
    const auto self = weak.lock();
    if (ec || !self) return;
    self->call_->node.loop().refresh();
    self->look();
  });
}

void Live::look() {
  if (!wake_ || looking_) return;
  if (!call_->serving())
    return end(503, R"({"error":"unavailable","reason":"the broker on this node is stopping"})");
  const Millis now = call_->node.loop().steady_ms();
  looking_ = true;
  if (now >= trusted_until_)
    return log_in_again(*call_, [weak = weak_from_this()](Result<access::Identity> user) {
      const auto self = weak.lock();
      if (!self) return;
      self->looking_ = false;
      if (!user) {
        const Response refusal = refused_login(user.error());
        return self->end(refusal.status, refusal.body);
      }
      self->call_->user = std::move(*user);
      self->trusted_until_ = self->call_->node.loop().steady_ms() + kTrusted;
      self->look();
    });
  handle_for(call_->node, view_, call_->user, [weak = weak_from_this()](Response response) {
    if (const auto self = weak.lock()) self->came(std::move(response));
  });
}

void Live::came(Response response) {
  if (response.status == 503) {  // temporary; the next poll may succeed
    looking_ = false;
    return tell(": unavailable\n\n");
  }
  if (response.status != 200) return end(response.status, response.body);
  body_ = std::move(response.body);
  more_ = std::move(response.more);
  read_on();
}

/// Puts a long answer together, in slices.
void Live::read_on() {
  call_->node.loop().background_tasks().add("http live", [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return false;
    const Next next = !self->more_ ? Next::end : self->more_(self->body_, [weak] {
      if (const auto waiting = weak.lock()) waiting->read_on();
    });
    if (self->body_.size() > kEventMax) {
      self->end(413,
                R"({"error":"too_large","reason":"the view has more than 4 MiB: ask for less"})");
      return false;
    }
    if (next == Next::more || next == Next::now) return true;
    if (next == Next::later) return false;
    self->more_ = nullptr;
    self->looking_ = false;
    const std::size_t hash = std::hash<std::string>()(self->body_) | 1;
    const std::string body = std::exchange(self->body_, {});
    self->tell(std::exchange(self->last_, hash) == hash ? ": same\n\n" : "data: " + body + "\n\n");
    return false;
  });
}

void Live::tell(std::string event) {
  event_ = std::move(event);
  if (const auto wake = std::exchange(wake_, nullptr)) wake();
}

void Live::end(int status, std::string_view body) {
  more_ = nullptr;
  looking_ = false;
  ended_ = true;
  tell(fmt::format("event: end\ndata: {{\"status\":{},\"answer\":{}}}\n\n", status,
                   body.empty() ? "null" : body));
}

void live(const CallRef& call) {
  Request view = call->request;
  view.path = {"api"};
  const std::string word = call->request.parameter("view");
  std::string_view left = word;
  while (!left.empty()) {
    const auto cut = std::min(left.find('/'), left.size());
    auto part = decode_text(left.substr(0, cut));
    if (!part) break;
    view.path.push_back(std::move(*part));
    left.remove_prefix(std::min(cut + 1, left.size()));
  }
  const auto& path = view.path;
  const bool list = path.size() >= 2 && path.size() <= 3 && path[1] == "queues";
  const bool one = path.size() == 4 && path[1] == "queue";
  const bool plain = path.size() == 2 && (path[1] == "overview" || path[1] == "nodes");
  if (!left.empty() || (!list && !one && !plain))
    return call->fail(400, "bad_request",
                      "view is overview, nodes, queues, queues/{vhost} or queue/{vhost}/{name}");
  if (one) view.path[1] = "queues";
  view.query.erase("view");
  if (list && !view.query.contains("page")) view.query["page"] = "1";
  if (Live::full())
    return call->fail(503, "unavailable", "64 live views are open: ask for the path itself");
  std::make_shared<Live>(call, std::move(view))->begin();
}

}  // namespace warren::http
