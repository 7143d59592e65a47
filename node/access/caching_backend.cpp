#include "node/access/caching_backend.h"

#include <fmt/format.h>
#include <openssl/sha.h>

#include <initializer_list>
#include <string_view>
#include <utility>
#include <vector>

namespace warren::access {

namespace {

/// Each new entry removes at most this many old ones, which bounds the work of one call.
constexpr int kCacheRemovalsMax = 8;

std::string cache_key(std::initializer_list<std::string_view> fields,
                      const std::vector<std::string>& tags = {}) {
  std::string text;
  for (const std::string_view field : fields) text += fmt::format("{}:{}", field.size(), field);
  for (const std::string& tag : tags) text += fmt::format("{}:{}", tag.size(), tag);
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

}  // namespace

CachingBackend::CachingBackend(std::shared_ptr<RemoteBackend> backend, Options options,
                               std::function<Millis()> steady_ms)
    : options_(options), steady_ms_(std::move(steady_ms)), backend_(std::move(backend)) {}

bool CachingBackend::is_valid(const Entry& entry) const {
  return entry.generation == generation_ && steady_ms_() < entry.until_ms;
}

std::optional<CachingBackend::Entry> CachingBackend::find(const std::string& key) const {
  const auto found = entries_.find(key);
  if (found == entries_.end() || !is_valid(found->second)) return std::nullopt;
  return found->second;
}

void CachingBackend::keep(const std::string& key, Entry entry) {
  if (entry.generation != generation_) return;
  if (!entry.granted && !options_.keeps_refusals) {
    // A request that was under way at the same time may have left an older grant.
    if (const auto older = entries_.find(key); older != entries_.end()) older->second.until_ms = 0;
    return;
  }
  entry.until_ms = steady_ms_() + options_.ttl_ms;
  const auto [place, is_new] = entries_.insert_or_assign(key, std::move(entry));
  if (is_new) order_.push_back(place);
  for (int removed = 0; removed < kCacheRemovalsMax && !order_.empty(); ++removed) {
    if (order_.size() <= options_.entries_max && is_valid(order_.front()->second)) break;
    entries_.erase(order_.front());
    order_.pop_front();
  }
}

void CachingBackend::authenticate(const LoginRequest& request, LoginDone done) {
  std::string key =
      cache_key({fmt::format("login {} {}", request.authorize_only, request.password.has_value()),
                 request.user, request.password.value_or(""), request.origin.vhost,
                 request.origin.client_id});
  if (const auto known = find(key)) {
    if (known->user) return done(*known->user);
    return done(make_error(Errc::unauthenticated,
                           fmt::format("user '{}' - the cache holds a refusal", request.user)));
  }
  backend_->authenticate(request, [this, key = std::move(key), generation = generation_,
                                   done = std::move(done)](Result<RemoteUser> user) {
    if (user)
      keep(key, {0, generation, true, std::make_shared<const RemoteUser>(*user)});
    else if (user.error().code == Errc::unauthenticated)
      keep(key, {0, generation, false});
    done(std::move(user));
  });
}

void CachingBackend::authorize(const RemoteUser& user, const PermissionQuestion& question,
                               AnswerDone done) {
  std::string key = cache_key(
      {fmt::format("check {} {} {}", static_cast<int>(question.about),
                   static_cast<int>(question.permission), static_cast<int>(question.kind)),
       user.name, question.vhost, question.name, question.routing_key, question.client_id,
       question.host},
      user.tags);
  if (const auto known = find(key)) return done(known->granted);
  backend_->authorize(user, question,
                      [this, key = std::move(key), generation = generation_,
                       done = std::move(done)](const Result<bool>& granted) {
                        if (granted) keep(key, {0, generation, *granted});
                        done(granted);
                      });
}

}  // namespace warren::access
