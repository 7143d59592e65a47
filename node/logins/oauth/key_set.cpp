#include "node/logins/oauth/key_set.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "node/access/json_web_key.h"

namespace warren::logins {

namespace {

bool is_for_signatures(const boost::json::object& key) {
  if (const auto* use = key.if_contains("use"); use != nullptr && *use == "enc") return false;
  const boost::json::array& operations = array_in(key, "key_ops");
  return operations.empty() || std::ranges::any_of(operations, [](const auto& one) {
           return one == "verify" || one == "sign";
         });
}

}  // namespace

Result<KeySet> KeySet::parse(std::string_view text) {
  boost::system::error_code error;
  boost::json::value document = boost::json::parse(text, error);
  auto* list = document.is_object() ? document.get_object().if_contains("keys") : nullptr;
  if (list == nullptr || !list->is_array())
    return make_error(Errc::corruption, "the answer is not a JSON web key set");
  if (list->get_array().size() > kKeysMax)
    return make_error(Errc::corruption, fmt::format("the answer has more than {} keys", kKeysMax));
  KeySet out;
  bool has_web_key = false;
  for (auto& item : list->get_array()) {
    auto* members = item.if_object();
    if (members == nullptr || !members->contains("kty")) continue;
    has_web_key = true;
    if (!is_for_signatures(*members)) continue;
    std::string id = text_in(members, "kid");
    if (out.keys_.count(id) == kKeysPerIdMax) continue;
    out.keys_.emplace(std::move(id), Published{std::move(*members), std::nullopt});
  }
  if (!has_web_key && !list->get_array().empty())
    return make_error(Errc::corruption, "no entry of the answer is a JSON web key");
  return out;
}

Result<const access::SigningKey*> KeySet::key_for(const std::string& id,
                                                  const access::TokenParts& token) {
  std::vector<const access::SigningKey*> fitting;
  const access::SigningKey* of_other_kind = nullptr;
  std::optional<Error> flaw;
  for (auto [at, end] = keys_.equal_range(id); at != end; ++at) {
    Published& published = at->second;
    const auto& key = published.decoded
                          ? *published.decoded
                          : published.decoded.emplace(access::read_web_key(published.members));
    if (!key)
      flaw = key.error();
    else if (key->is_for(token.algorithm))
      fitting.push_back(&*key);
    else
      of_other_kind = &*key;
  }
  if (fitting.empty() && flaw) return *flaw;
  if (fitting.empty()) return of_other_kind;
  // The last key needs no trial, because the caller checks the signature anyway.
  return *std::find_if(fitting.begin(), fitting.end() - 1, [&](const access::SigningKey* key) {
    return key->verifies(token.algorithm, token.signed_text, token.signature);
  });
}

bool KeySet::has_signer_of(const std::string& id, const access::TokenParts& token) {
  const auto key = key_for(id, token);
  return key && *key != nullptr &&
         (*key)->verifies(token.algorithm, token.signed_text, token.signature);
}

bool KeySet::has_same_ids(const KeySet& other) const {
  return std::equal(
      keys_.begin(), keys_.end(), other.keys_.begin(), other.keys_.end(),
      [](const auto& ours, const auto& theirs) { return ours.first == theirs.first; });
}

}  // namespace warren::logins
