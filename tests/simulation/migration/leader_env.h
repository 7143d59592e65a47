#pragma once
// A whole node as the environment of a migration, with the shipped driver.

#include "node/migration/steps/driver.h"
#include "tests/simulation/migration/history.h"
#include "tests/simulation/migration/listener.h"

namespace warren::simulation::sites {

/// It exists while its node believes that it leads. No callback is made after it is gone, but its
/// proposals and loads may still take effect.
class LeaderEnv final : public migration::Env {
 public:
  LeaderEnv(App& node, Listener& here, Listener& old, History& history)
      : node_(node), here_(here), old_(old), history_(history) {}
  ~LeaderEnv() override { driver_.reset(); }

  migration::Driver& driver() { return driver_ ? *driver_ : driver_.emplace(*this); }

  Millis steady_ms() const override { return node_.steady_ms(); }
  Millis wall_ms() const override { return node_.wall_ms(); }
  const metadata::Catalogue& catalogue() const override { return node_.broker().catalogue(); }
  Logger& log() override { return node_.machine(); }
  void propose(std::vector<metadata::Command> commands, Proposed done) override;
  void call(const std::string& method, migration::Body request, migration::Reply reply) override;
  void in_slices(std::function<bool()> step) override;
  std::shared_ptr<server::ShovelLink> connect(server::LinkUser& user, const shovel::Uri& uri,
                                              const std::string& name) override;
  void http(outbound::HttpRequest request, outbound::HttpDone done) override;
  void in_background(std::function<std::function<void()>()> work) override;
  broker::QueueSettings settings_of(const metadata::QueueDef& queue) override;
  migration::Capacity capacity() override { return {{}, 1 << 30, 1 << 20, 1 << 20}; }
  std::uint64_t random() override { return here_.site.world.prng.next(); }

  /// Some loads, proposals and requests fail although they take effect.
  bool loses_answers{false};

 private:
  bool loses_answer() { return loses_answers && random() % 5 == 0; }
  void soon(std::function<void()> work);
  const Machine& old_node(std::string_view host) const;
  void load(const std::string& method, const migration::Body& request,
            const migration::Reply& reply);
  void load_session(const boost::json::object& args, const migration::Reply& reply);
  void request_change(App& server, const outbound::HttpRequest& request,
                      const outbound::HttpDone& done);
  void import_definitions(const boost::json::object& args, const migration::Reply& reply);

  App& node_;
  Listener &here_, &old_;
  History& history_;
  migration::Lifetime lifetime_;
  std::optional<migration::Driver> driver_;
};

}  // namespace warren::simulation::sites
