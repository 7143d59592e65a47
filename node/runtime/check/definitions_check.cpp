#include "node/runtime/check/definitions_check.h"

#include <algorithm>

#include "cluster/membership/feature_flags.h"
#include "cluster/membership/local_state.h"
#include "node/app/app_options.h"
#include "node/app/definitions_path.h"
#include "node/broker/definitions/without_effect.h"
#include "node/broker/reconciliation/definitions_plan.h"
#include "node/config/formats/definition_files.h"
#include "node/runtime/check/placed_text.h"

namespace warren::server {

namespace {

metadata::Catalogue catalogue_of_new_cluster(const config::Config& config) {
  metadata::PutCluster founding;
  founding.def = {std::string(16, 'c'), config.env().node_name,
                  membership::founding_flags(release())};
  if (config.is_given("warren.compat_level"))
    if (const auto level = metadata::parse_compat_level(config.get_string("warren.compat_level")))
      founding.def.choose_level(*level);
  metadata::Catalogue catalogue;
  (void)catalogue.apply(founding);
  return catalogue;
}

class DefinitionsCheck {
 public:
  DefinitionsCheck(const config::Config& config, CheckFindings& findings)
      : config_(config),
        settings_(config::make_settings(config)),
        findings_(findings),
        has_data_(config::os_files().exists(membership::StateFile(settings_.data_dir).path())),
        catalogue_(catalogue_of_new_cluster(config)) {
    AppIdentity identity;
    identity.protection = config::make_protection_settings(config);
    broker_ = broker_options(settings_, identity, {});
    options_.random = [](std::span<std::uint8_t> salt) { std::ranges::fill(salt, 0); };
    options_.password_hashing = settings_.access.password_hashing;
    options_.default_queue_type = broker_.default_queue_type;
    options_.ignores_argument_limit = has_data_;
    options_.left_out = std::make_shared<std::vector<std::string>>();
  }

  void run() {
    if (has_data_) assume_default_vhost();
    for (const std::string& path : settings_.definitions)
      judge(path, try_definitions_path(path, catalogue_, options_), has_data_);
    if (catalogue_.users().empty()) assume_default_vhost();
    if (const std::string path = config_.get_string("definitions.follow.path"); !path.empty())
      judge(path, try_followed(path), true);
    for (const std::string& line : *options_.left_out) findings_.add_warning(line);
  }

 private:
  void assume_default_vhost() {
    metadata::PutVhost put;
    put.def.name = settings_.access.default_vhost;
    if (catalogue_.find_vhost(put.def.name) == nullptr) (void)catalogue_.apply(put);
  }

  broker::Statements try_followed(const std::string& path) const {
    auto files = config::read_definition_files(path);
    if (!files) return {.refusals = {files.error()}};
    std::vector<broker::DefinitionsDocument> documents;
    for (auto& file : *files) documents.push_back({std::move(file.path), std::move(file.text)});
    broker::PlanRequest request{.prunes = config_.get_bool("definitions.follow.prune"),
                                .all_vhosts = config_.get_bool("definitions.follow.all_vhosts"),
                                .options = options_};
    for (const auto& [key, entry] : config_.get_all("definitions.follow.vhosts.$num"))
      request.vhosts.insert(entry.text);
    auto read = broker::read_documents(
        documents, catalogue_, options_,
        {.default_vhost = request.vhosts.size() == 1 ? *request.vhosts.begin() : "",
         .describes_state = true,
         .goes_on = true});
    if (!read) return {.refusals = {read.error()}};
    // Bindings between stored objects are left out here, so the files may only seem to be empty.
    if (has_data_ && read->needed.empty() && !options_.left_out->empty()) return std::move(*read);
    // The plan also judges the scope and the agreement of the files, but stops at its first fault.
    const auto plan = broker::plan_definitions(documents, catalogue_, request);
    if (!plan && std::ranges::count(read->refusals, plan.error().text, &Error::text) == 0)
      read->refusals.push_back(make_error(plan.error().code, path + ": " + plan.error().text));
    return std::move(*read);
  }

  /// With `may_use_stored`, the definitions may refer to objects that the check does not see.
  void judge(const std::string& path, const broker::Statements& read, bool may_use_stored) {
    for (const Error& fault : read.refusals) {
      if (fault.code == Errc::not_found && may_use_stored)
        findings_.add_warning(fault.text + "; this is a fault unless the node has that object");
      else
        findings_.add_fault(fault.code == Errc::io ? placed_text(config_, fault.text) : fault.text);
    }
    for (const auto& line : broker::without_effect(read.needed)) findings_.add_warning(line);
    for (const metadata::Command& command : read.needed) {
      if (auto allowed = broker_.access.restrictions.check({&command, 1}, catalogue_); !allowed)
        findings_.add_fault(path + ": " + allowed.error().text);
      (void)catalogue_.apply(command);  // The import has tried it already.
    }
  }

  const config::Config& config_;
  const config::Settings settings_;
  CheckFindings& findings_;
  const bool has_data_;
  metadata::Catalogue catalogue_;
  broker::BrokerOptions broker_;
  broker::ImportOptions options_;
};

}  // namespace

void check_definitions(const config::Config& config, CheckFindings& findings) {
  DefinitionsCheck(config, findings).run();
}

}  // namespace warren::server
