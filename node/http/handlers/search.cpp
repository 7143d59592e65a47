// One search over everything that has a name: the best matches of all kinds that the user may see.

#include "base/json_text.h"
#include "base/plumbing/caseless.h"
#include "base/plumbing/json_reader.h"
#include "cluster/metadata/walk.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"

namespace warren::http {

namespace json = boost::json;

namespace {

constexpr std::size_t kFound = 50;         // in an answer
constexpr std::size_t kWordMax = 255;      // no name is longer
constexpr std::size_t kLookedAtOnce = 64;  // names visited between two reads of the clock

/// A client's properties are a list of names, types and values.
std::string_view client_id_in(const json::object& connection) {
  for (const json::value& property : array_in(connection, "client_properties"))
    if (const auto* parts = property.if_array(); parts != nullptr && parts->size() == 3 &&
                                                 parts->front() == "client_id" &&
                                                 parts->back().is_string())
      return parts->back().get_string();
  return {};
}

/// Owner: the call that it answers.
class Search : public std::enable_shared_from_this<Search> {
 public:
  Search(CallRef call, std::string_view word)
      : call_(std::move(call)),
        word_(fold_case(word)),
        queues_(call_->vhosts()),
        exchanges_(call_->vhosts()),
        policies_(call_->vhosts()) {}

  void begin() {
    call_->work("http search", [self = shared_from_this()] {
      if (self->some()) return true;
      self->ask_for_connections();
      return false;
    });
  }

 private:
  /// Grades a match, where lower is better: the whole name, then a prefix, then a substring.
  /// Returns nothing if there is no match.
  std::optional<double> grade(std::string_view name) const {
    const std::string folded = fold_case(name);
    const std::size_t at = folded.find(word_);
    if (at == std::string::npos) return std::nullopt;
    if (at != 0) return 2;
    return folded.size() == word_.size() ? 0 : 1;
  }

  void look(std::string_view kind, std::string_view vhost, std::string_view name) {
    const auto found = grade(name);
    if (!found || !best_.takes(server::SortKey::of(*found))) return;
    json::object row{{"kind", kind}, {"name", name}};
    if (!vhost.empty()) row["vhost"] = vhost;
    best_.add(server::SortKey::of(*found), {{}, std::string(name)}, std::move(row));
  }

  /// Searches one step of the catalogue. Returns false after the last.
  bool some() {
    const auto& catalogue = call_->broker().catalogue();
    const auto walk = [&](auto& through, auto map, std::string_view kind) {
      return through.some(catalogue, map, kLookedAtOnce,
                          [&](const auto& name, const auto& def) { look(kind, def.vhost, name); });
    };
    switch (part_) {
      case 0:
        if (!walk(queues_, &metadata::Vhost::queues, "queue")) ++part_;
        return true;
      case 1:
        if (!walk(exchanges_, &metadata::Vhost::exchanges, "exchange")) ++part_;
        return true;
      case 2:
        if (!walk(policies_, &metadata::Vhost::policies, "policy")) ++part_;
        return true;
      case 3:
        if (!vhosts_.some(catalogue.vhosts(), kLookedAtOnce, [&](const auto& name, const auto&) {
              if (watches(call_, name)) look("vhost", {}, name);
            }))
          ++part_;
        return true;
      case 4:
        if (call_->has_tag(Tag::administrator) &&
            users_.some(catalogue.users(), kLookedAtOnce,
                        [&](const auto& name, const auto&) { look("user", {}, name); }))
          return true;
        ++part_;
        return true;
      default:
        if (call_->has_tag(Tag::monitoring))
          for (const auto& [id, member] : catalogue.members()) look("node", {}, member.name);
        return false;
    }
  }

  /// Connections also match by their client-provided name, their MQTT client id, their address and
  /// their user.
  void ask_for_connections() {
    call_->each(
        {"list_connections", {}},
        [self = shared_from_this()](const json::object& row) { self->look_at_connection(row); },
        [self = shared_from_this()] { self->answer(); });
  }

  void look_at_connection(const json::object& row) {
    if (!connection_shown(call_, row)) return;
    std::optional<double> best;
    for (const std::string_view name : {text_view_in(row, "user_provided_name"), client_id_in(row),
                                        text_view_in(row, "name"), text_view_in(row, "user")})
      if (const auto found = grade(name); found && (!best || *found < *best)) best = found;
    if (!best || !best_.takes(server::SortKey::of(*best))) return;
    json::object found{{"kind", "connection"}};
    for (const char* column : {"name", "vhost", "user", "user_provided_name"})
      found[column] = text_view_in(row, column);
    best_.add(server::SortKey::of(*best), {{}, text_in(row, "name")}, std::move(found));
  }

  void answer() {
    const bool more = best_.size() > kFound;
    json::array items;
    while (!best_.empty() && items.size() < kFound) items.push_back(best_.take().row);
    call_->ok({{"items", std::move(items)}, {"more", more}});
  }

  const CallRef call_;
  const std::string word_;  ///< with its case folded
  server::Ranking<json::object> best_{kFound + 1, false};
  metadata::VhostWalk<> queues_, exchanges_, policies_;
  metadata::Walk<std::string> vhosts_, users_;
  int part_{0};
};

}  // namespace

void search(const CallRef& call) {
  const std::string word = call->request.parameter("q");
  if (word.empty() || word.size() > kWordMax)
    return call->fail(400, "bad_request", "q is what to look for, 1 to 255 bytes");
  std::make_shared<Search>(call, word)->begin();
}

}  // namespace warren::http
