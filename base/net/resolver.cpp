#include "base/net/resolver.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netdb.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstring>
#include <deque>
#include <mutex>
#include <thread>

namespace warren::net {
namespace {

constexpr std::chrono::seconds kIdleWorker{20};

}  // namespace

struct Workers::State {
  std::mutex lock;
  std::condition_variable came;
  std::deque<std::function<void()>> jobs;
  std::size_t threads{0};
  std::size_t idle{0};
  std::size_t threads_max{0};
  std::size_t jobs_max{0};
  bool closed{false};
};

Workers::Workers(std::size_t threads_max, std::size_t jobs_max)
    : state_(std::make_shared<State>()) {
  state_->threads_max = threads_max;
  state_->jobs_max = jobs_max;
}

Workers::~Workers() {
  const std::lock_guard guard(state_->lock);
  state_->closed = true;
  state_->jobs.clear();
  state_->came.notify_all();
}

bool Workers::run(std::function<void()> job) {
  const std::lock_guard guard(state_->lock);
  if (state_->closed || state_->jobs.size() >= state_->jobs_max) return false;
  state_->jobs.push_back(std::move(job));
  if (state_->idle >= state_->jobs.size() || state_->threads >= state_->threads_max) {
    state_->came.notify_one();
    return true;
  }
  ++state_->threads;
  std::thread([state = state_] {
    std::unique_lock held(state->lock);
    while (!state->closed) {
      if (state->jobs.empty()) {
        ++state->idle;
        const bool some = state->came.wait_for(
            held, kIdleWorker, [&] { return state->closed || !state->jobs.empty(); });
        --state->idle;
        if (!some) break;
        continue;
      }
      auto next = std::move(state->jobs.front());
      state->jobs.pop_front();
      held.unlock();
      next();
      next = nullptr;
      held.lock();
    }
    --state->threads;
  }).detach();
  return true;
}

bool is_numeric_address(const std::string& text) {
  in6_addr bytes{};
  return text.find('\0') == std::string::npos && (::inet_pton(AF_INET, text.c_str(), &bytes) == 1 ||
         ::inet_pton(AF_INET6, text.c_str(), &bytes) == 1);
}

Result<std::vector<std::string>> resolve_host(const std::string& host, int family) {
  auto addresses = query_host(host, family);
  if (!addresses) return make_error(Errc::not_found, addresses.error().text);
  return addresses;
}

Result<std::vector<std::string>> query_host(const std::string& host, int family) {
  addrinfo hints{};
  hints.ai_family = family;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int failed = ::getaddrinfo(host.c_str(), nullptr, &hints, &found);
  if (failed != 0) {
    char own[256] = "this host";
    ::gethostname(own, sizeof own - 1);
    return make_error(
        failed == EAI_NONAME || failed == EAI_NODATA ? Errc::not_found : Errc::unavailable,
        fmt::format("host name {} cannot be resolved on {}: {}; add it to /etc/hosts or the DNS",
                    host, own,
                    failed == EAI_SYSTEM ? std::strerror(errno) : ::gai_strerror(failed)));
  }
  std::vector<std::string> addresses;
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) {
    char text[INET6_ADDRSTRLEN] = {};
    const void* raw =
        at->ai_family == AF_INET
            ? static_cast<const void*>(&reinterpret_cast<sockaddr_in*>(at->ai_addr)->sin_addr)
            : &reinterpret_cast<sockaddr_in6*>(at->ai_addr)->sin6_addr;
    if (at->ai_family != AF_INET && at->ai_family != AF_INET6) continue;
    if (::inet_ntop(at->ai_family, raw, text, sizeof text) != nullptr) addresses.emplace_back(text);
  }
  ::freeaddrinfo(found);
  if (addresses.empty())
    return make_error(Errc::not_found, fmt::format("host name {} has no IP address", host));
  return addresses;
}

}  // namespace warren::net
