#include "node/logins/oauth/issuer_keys.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <utility>

#include "node/outbound/http.h"

namespace warren::logins {

namespace {

Result<std::string> body_of_issuer(Result<outbound::HttpResponse> response) {
  if (!response) return response.error();
  if (response->status != 200)
    return make_error(Errc::unavailable, fmt::format("the status is {}", response->status));
  return std::move(response->body);
}

Result<std::string> keys_url_in(const Result<std::string>& metadata) {
  if (!metadata) return metadata.error();
  boost::system::error_code error;
  const boost::json::value document = boost::json::parse(*metadata, error);
  const auto* found =
      document.is_object() ? document.get_object().if_contains("jwks_uri") : nullptr;
  if (found == nullptr || !found->is_string())
    return make_error(Errc::corruption, "the answer is not a discovery document with jwks_uri");
  std::string url(found->get_string());
  const auto is_blank = [](char c) { return static_cast<unsigned char>(c) <= ' '; };
  if (!url.starts_with("https://") || std::any_of(url.begin(), url.end(), is_blank))
    return make_error(Errc::corruption, "the issuer's jwks_uri is not an HTTPS address");
  return url;
}

}  // namespace

IssuerKeys::IssuerKeys(config::OAuthProviderSettings provider, Millis refresh_ms, IssuerLinks links)
    : provider_(std::move(provider)),
      refresh_ms_(refresh_ms),
      links_(std::move(links)),
      keys_url_(provider_.jwks_uri) {}

bool IssuerKeys::await_key(const std::string& id, const std::string& token,
                           std::function<void()> then) {
  if (waiting_.size() + unanswered_.size() >= kWaitingMax || !may_await_fetch()) return false;
  waiting_.push_back({id, token, std::move(then), ended_fetches_ + (fetching_ ? 2 : 1)});
  fetch();
  return true;
}

bool IssuerKeys::may_await_fetch() { return !stopped_ && (fetching_ || take_fetch_allowance()); }

bool IssuerKeys::take_fetch_allowance() {
  const Millis now = links_.clock.steady_ms();
  const Millis full_at = std::max(allowance_full_at_ms_, now) + kFetchPauseMs;
  if (full_at > now + kFetchBurst * kFetchPauseMs) return false;
  allowance_full_at_ms_ = full_at;
  return true;
}

void IssuerKeys::fetch() {
  if (stopped_ || std::exchange(fetching_, true)) return;
  // After a failure the keys may have moved to another address.
  if (provider_.jwks_uri.empty() && (keys_url_.empty() || !failure_.empty()))
    get(provider_.discovery_url, &IssuerKeys::discovered);
  else
    get(keys_url_, &IssuerKeys::received_keys);
}

void IssuerKeys::get(const std::string& url, BodyHandler handler) {
  outbound::HttpRequest request;
  request.url = url;
  request.headers = {"Accept: application/json, application/jwk-set+json, */*"};
  request.timeout_ms = kRequestTimeoutMs;
  request.response_max = kAnswerBytesMax;
  request.follow_redirects = true;
  request.proxy = provider_.proxy;
  request.tls = provider_.tls;
  links_.http.send(std::move(request),
                   [weak = weak_from_this(), handler](Result<outbound::HttpResponse> response) {
                     if (const auto self = weak.lock())
                       ((*self).*handler)(body_of_issuer(std::move(response)));
                   });
}

void IssuerKeys::discovered(const Result<std::string>& body) {
  auto url = keys_url_in(body);
  if (url) keys_url_ = std::move(*url);
  // The keys may still be at their last address, unless the issuer does not answer at all.
  if (url || (!keys_url_.empty() && url.error().code != Errc::timeout))
    return get(keys_url_, &IssuerKeys::received_keys);
  failed(provider_.discovery_url, url.error());
}

void IssuerKeys::received_keys(const Result<std::string>& body) {
  if (!body) return failed(keys_url_, body.error());
  auto keys = KeySet::parse(*body);
  if (!keys) return failed(keys_url_, keys.error());
  if (!failure_.empty() || !keys->has_same_ids(keys_))
    links_.log.info(LogArea::access, "fetched the signing keys of tokens url={} keys={}",
                    outbound::shown_url(keys_url_), keys->size());
  keys_ = std::move(*keys);
  failure_.clear();
  logged_causes_.clear();
  finish();
}

void IssuerKeys::failed(const std::string& url, const Error& error) {
  failure_ = fmt::format("{}: {}", outbound::shown_url(url), error.text);
  if (logged_causes_.size() < kLoggedCausesMax &&
      std::find(logged_causes_.begin(), logged_causes_.end(), failure_) == logged_causes_.end()) {
    logged_causes_.push_back(failure_);
    links_.log.warning(LogArea::access,
                       "cannot fetch the signing keys of tokens from {}; {} known keys stay in use",
                       failure_, keys_.size());
  }
  finish();
}

void IssuerKeys::finish() {
  fetching_ = false;
  ++ended_fetches_;
  for (Waiter& waiter : std::exchange(waiting_, {})) unanswered_.push_back(std::move(waiter));
  if (!unanswered_.empty() && !std::exchange(is_answering_, true))
    links_.in_slices([weak = weak_from_this()] {
      const auto self = weak.lock();
      return self && self->answer_next();
    });

  if (!std::exchange(refresh_armed_, true))
    links_.after(failure_.empty() ? refresh_ms_ : std::min(refresh_ms_, kRetryMs),
                 [weak = weak_from_this()] {
                   const auto self = weak.lock();
                   if (!self) return;
                   self->refresh_armed_ = false;
                   self->fetch();
                 });
}

/// Takes one login, because its signature may be checked against several keys. Returns false if
/// none is left.
bool IssuerKeys::answer_next() {
  Waiter waiter = std::move(unanswered_.front());
  unanswered_.pop_front();
  const bool has_key =
      failure_.empty() && keys_.has_signer_of(waiter.key_id, *access::split_token(waiter.token));
  const bool had_its_fetch = waiter.fetch <= ended_fetches_;
  // A fetch that found a new key was caused by a rotation, so it does not count against the rate.
  if (has_key && had_its_fetch && waiter.fetch > refunded_fetch_) {
    refunded_fetch_ = waiter.fetch;
    allowance_full_at_ms_ -= kFetchPauseMs;
  }
  if (!has_key && !had_its_fetch && failure_.empty() && may_await_fetch()) {
    waiting_.push_back(std::move(waiter));
    fetch();
  } else {
    waiter.then();
  }
  is_answering_ = !unanswered_.empty();
  return is_answering_;
}

}  // namespace warren::logins
