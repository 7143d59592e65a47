#include "node/logins/oauth/key_set.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <utility>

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
    // An unusable entry must not hide a later key with the same id.
    if (out.contains(id) && out.key(id)) continue;
    out.keys_.insert_or_assign(std::move(id), Published{std::move(*members), std::nullopt});
  }
  if (!has_web_key && !list->get_array().empty())
    return make_error(Errc::corruption, "no entry of the answer is a JSON web key");
  return out;
}

const Result<access::SigningKey>& KeySet::key(const std::string& id) {
  Published& published = keys_.at(id);
  if (published.decoded) return *published.decoded;
  return published.decoded.emplace(access::read_web_key(published.members));
}

bool KeySet::has_same_ids(const KeySet& other) const {
  return std::equal(
      keys_.begin(), keys_.end(), other.keys_.begin(), other.keys_.end(),
      [](const auto& ours, const auto& theirs) { return ours.first == theirs.first; });
}

}  // namespace warren::logins
