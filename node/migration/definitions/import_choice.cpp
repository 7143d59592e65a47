#include "node/migration/definitions/import_choice.h"

#include <map>
#include <utility>

namespace warren::migration {

namespace {

class ImportChooser {
 public:
  ImportChooser(const Estate& estate, const Comparison& comparison, const Record& stored)
      : comparison_(comparison), stored_(stored), old_(movable_definitions(estate.definitions)) {
    for (const Definition& definition : movable_definitions(comparison.here))
      digests_here_[definition.identity] = digest_of(definition);
  }

  ImportChoice choose() && {
    find_new_vhosts();
    for (Definition& definition : old_)
      if (!is_bridge(definition) && is_imported(definition))
        choice_.imports.push_back(std::move(definition));
    for (const Definition& definition : comparison_.only_here)
      if (definition.was_copied && !is_topology(definition) && !is_bridge(definition))
        choice_.conflicts.add(definition.identity +
                              " was deleted on the old broker, and still exists here");
    return std::move(choice_);
  }

 private:
  bool is_running() const { return stored_.is_active() && stored_.imported; }
  std::optional<std::uint32_t> last_digest(const Definition& definition) const {
    return comparison_.last_copied.find(vhost_of(definition), definition.identity);
  }

  /// An operator who has deleted a virtual host or all queues after an attempt begins anew.
  void find_new_vhosts() {
    if (!is_running() && comparison_.last_copied.empty()) choice_.new_vhosts.insert("");
    const bool is_emptied = !is_running() && array_in(comparison_.here, "queues").empty();
    for (const Definition& vhost : old_) {
      if (vhost.section != "vhosts" || (is_running() && stored_.scope.includes(vhost_of(vhost))))
        continue;
      if (is_emptied || !last_digest(vhost) || !digests_here_.contains(vhost.identity))
        choice_.new_vhosts.insert(vhost_of(vhost));
    }
  }

  bool is_imported(const Definition& definition) {
    if (deleted_users_.contains(text_in(definition.value, "user")) ||
        deleted_vhosts_.contains(vhost_of(definition)))
      return false;
    const bool is_new = choice_.new_vhosts.contains(vhost_of(definition));
    const auto here = digests_here_.find(definition.identity);
    if (here == digests_here_.end()) return is_new || adds(definition);
    if (here->second == digest_of(definition)) return is_new;
    if (is_topology(definition)) {
      if (is_new || !is_running())
        choice_.findings.blockers.add(definition.identity +
                                      " exists here with other properties, which it would keep");
      else
        note(definition, " differs between the brokers");
      return false;
    }
    if (is_new) note(definition, " exists here, and is replaced");
    return is_new || replaces(definition, here->second);
  }

  /// Decides about an object that only the old broker has.
  bool adds(const Definition& definition) {
    // Only the running migration knows whether a client has deleted such an object.
    if (definition.is_temporary) return !is_running() || stored_.phase == Phase::rehearsing;
    if (deleted_queues_.contains(queue_of(definition))) return false;
    const auto last = last_digest(definition);
    if (!last) return true;
    if (definition.section == "users") deleted_users_.insert(text_in(definition.value, "name"));
    if (definition.section == "vhosts") deleted_vhosts_.insert(vhost_of(definition));
    if (definition.section == "queues") deleted_queues_.insert(queue_of(definition));
    if (*last == digest_of(definition) || *last == LastCopied::kNeverEqual)
      note(definition, " was deleted here, and is not imported again");
    else
      choice_.conflicts.add(definition.identity +
                            " was changed on the old broker and deleted here; it stays deleted");
    return false;
  }

  /// Decides about an object that has another value here.
  bool replaces(const Definition& definition, std::uint32_t digest_here) {
    const auto last = last_digest(definition);
    if (last == digest_here)
      note(definition, " was changed on the old broker, and is replaced here");
    else if (last == digest_of(definition))
      note(definition, " was changed here, and keeps its value");
    else
      choice_.conflicts.add(definition.identity +
                            " was changed on both brokers; each keeps its own value");
    return last == digest_here;
  }

  void note(const Definition& definition, const char* text) {
    choice_.findings.differences.add(definition.identity + text);
  }

  const Comparison& comparison_;
  const Record& stored_;
  std::vector<Definition> old_;  ///< each object follows those that it refers to
  std::map<std::string, std::uint32_t> digests_here_;
  std::set<std::string> deleted_users_, deleted_vhosts_;
  std::set<ObjectName> deleted_queues_;
  ImportChoice choice_;
};

}  // namespace

ImportChoice choose_imports(const Estate& estate, const Comparison& comparison,
                            const Record& stored) {
  return ImportChooser(estate, comparison, stored).choose();
}

}  // namespace warren::migration
