#include "cluster/metadata/records.h"

#include "cluster/metadata/group_arguments.h"

namespace warren::metadata {

namespace {

constexpr std::size_t kIdBytes = 16;

template <class Limits, class Repeated>
void write_limits(const Limits& from, Repeated& to) {
  for (const auto& [name, value] : from) {
    auto* limit = to.Add();
    limit->set_name(name);
    limit->set_value(value);
  }
}

template <class Repeated>
void read_limits(const Repeated& from, std::map<std::string, std::int64_t>& to) {
  for (const auto& limit : from) to[limit.name()] = limit.value();
}

bool read_table(const std::string& from, FieldTable& to) {
  auto table = FieldTable::decode(from);
  if (!table) return false;
  to = std::move(*table);
  return true;
}

}  // namespace

void write(const VhostDef& from, pb::Vhost& to) {
  to.set_name(from.name);
  to.set_description(from.description);
  for (const auto& tag : from.tags) to.add_tags(tag);
  to.set_default_queue_type(from.default_queue_type);
  to.set_tracing(from.tracing);
  to.set_id(from.id);
  to.set_protected_from_deletion(from.protected_from_deletion);
  write_limits(from.limits, *to.mutable_limits());
}

bool read(const pb::Vhost& from, VhostDef& to) {
  to.name = from.name();
  to.description = from.description();
  to.tags.assign(from.tags().begin(), from.tags().end());
  to.default_queue_type = from.default_queue_type();
  to.tracing = from.tracing();
  to.id = from.id();
  to.protected_from_deletion = from.protected_from_deletion();
  read_limits(from.limits(), to.limits);
  return true;
}

void write(const UserDef& from, pb::User& to) {
  to.set_name(from.name);
  to.set_password_hash(from.password_hash);
  to.set_hashing_algorithm(from.hashing_algorithm);
  for (const auto& tag : from.tags) to.add_tags(tag);
  write_limits(from.limits, *to.mutable_limits());
}

bool read(const pb::User& from, UserDef& to) {
  to.name = from.name();
  to.password_hash = from.password_hash();
  to.hashing_algorithm = from.hashing_algorithm();
  to.tags.assign(from.tags().begin(), from.tags().end());
  read_limits(from.limits(), to.limits);
  return true;
}

void write(const PermissionDef& from, pb::Permission& to) {
  to.set_user(from.user);
  to.set_vhost(from.vhost);
  to.set_configure(from.configure);
  to.set_write(from.write);
  to.set_read(from.read);
}

bool read(const pb::Permission& from, PermissionDef& to) {
  to = {from.user(), from.vhost(), from.configure(), from.write(), from.read()};
  return true;
}

void write(const TopicPermissionDef& from, pb::TopicPermission& to) {
  to.set_user(from.user);
  to.set_vhost(from.vhost);
  to.set_exchange(from.exchange);
  to.set_write(from.write);
  to.set_read(from.read);
}

bool read(const pb::TopicPermission& from, TopicPermissionDef& to) {
  to = {from.user(), from.vhost(), from.exchange(), from.write(), from.read()};
  return true;
}

void write(const ExchangeDef& from, pb::Exchange& to) {
  to.set_vhost(from.vhost);
  to.set_name(from.name);
  to.set_type(from.type);
  to.set_durable(from.durable);
  to.set_auto_delete(from.auto_delete);
  to.set_internal(from.internal);
  to.set_arguments(from.arguments.encode());
  to.set_user(from.user);
  to.set_hashes_like_rabbitmq(from.hash_algorithm != HashAlgorithm::warren);
  to.set_hashes_header_types(from.hash_algorithm == HashAlgorithm::rabbitmq_3_10);
  to.set_hashes_native_ids(from.hashes_native_ids);
}

bool read(const pb::Exchange& from, ExchangeDef& to) {
  to.hash_algorithm = from.hashes_like_rabbitmq() ? HashAlgorithm::rabbitmq : HashAlgorithm::warren;
  if (from.hashes_header_types()) to.hash_algorithm = HashAlgorithm::rabbitmq_3_10;
  to.hashes_native_ids = from.hashes_native_ids();
  to.vhost = from.vhost();
  to.name = from.name();
  to.type = from.type();
  to.durable = from.durable();
  to.auto_delete = from.auto_delete();
  to.internal = from.internal();
  to.user = from.user();
  return read_table(from.arguments(), to.arguments);
}

namespace {

void write_former(const FormerArguments& from, pb::FormerArguments& to) {
  to.set_quorum(from.type == QueueType::quorum);
  to.set_arguments(from.arguments.encode());
  to.set_replaced_ms(from.replaced_ms);
  to.set_last_used_ms(from.last_used_ms);
}

bool read_former(const pb::FormerArguments& from, FormerArguments& to) {
  to.type = from.quorum() ? QueueType::quorum : QueueType::classic;
  to.replaced_ms = from.replaced_ms();
  to.last_used_ms = from.last_used_ms();
  return read_table(from.arguments(), to.arguments);
}

}  // namespace

void write(const AlterQueue& from, pb::AlterQueue& to) {
  to.set_uid(from.uid);
  to.set_revision(from.revision);
  to.set_type(static_cast<std::uint32_t>(from.type));
  to.set_arguments(from.arguments.encode());
  for (const FormerArguments& former : from.former) write_former(former, *to.add_former());
  to.set_copies(from.copies);
}

bool read(const pb::AlterQueue& from, AlterQueue& to) {
  if (from.type() > static_cast<std::uint32_t>(QueueType::stream)) return false;
  to.uid = from.uid();
  to.revision = from.revision();
  to.type = static_cast<QueueType>(from.type());
  to.copies = from.copies();
  for (const auto& former : from.former())
    if (!read_former(former, to.former.emplace_back())) return false;
  return read_table(from.arguments(), to.arguments);
}

void write(const QueueDef& from, pb::Queue& to) {
  to.set_vhost(from.vhost);
  to.set_name(from.name);
  to.set_uid(from.uid);
  to.set_type(static_cast<std::uint32_t>(from.type));
  to.set_durable(from.durable);
  to.set_exclusive(from.exclusive);
  to.set_auto_delete(from.auto_delete);
  to.set_arguments(from.arguments.encode());
  to.set_owner_connection(from.owner_connection);
  to.set_home(from.home);
  to.mutable_replicas()->Assign(from.replicas.begin(), from.replicas.end());
  to.set_copies(from.copies);
  to.mutable_founders()->Assign(from.founders.begin(), from.founders.end());
  to.mutable_joined()->Assign(from.joined.begin(), from.joined.end());
  to.mutable_leaving()->Assign(from.leaving.begin(), from.leaving.end());
  to.set_kept_ms(from.kept_ms);
  to.set_paused(from.paused);
  to.set_level(static_cast<std::uint32_t>(from.level));
  to.set_source(from.source);
  to.set_owner_stamp(from.owner_stamp);
  to.set_user(from.user);
  to.set_delays(from.delays);
  to.set_grouped(obeys_group_arguments(from));
  to.set_revision(from.revision);
  for (const FormerArguments& former : from.former) write_former(former, *to.add_former());
}

bool read(const pb::Queue& from, QueueDef& to) {
  if (from.type() > static_cast<std::uint32_t>(QueueType::stream)) return false;
  to.vhost = from.vhost();
  to.name = from.name();
  to.uid = from.uid();
  to.type = static_cast<QueueType>(from.type());
  to.durable = from.durable();
  to.exclusive = from.exclusive();
  to.auto_delete = from.auto_delete();
  to.owner_connection = from.owner_connection();
  to.home = from.home();
  to.replicas.assign(from.replicas().begin(), from.replicas().end());
  to.copies = from.copies();
  if (from.founders_size() != 0) to.founders.own().assign(from.founders().begin(), from.founders().end());
  if (from.joined_size() != 0) to.joined.own().assign(from.joined().begin(), from.joined().end());
  if (from.leaving_size() != 0) to.leaving.own().assign(from.leaving().begin(), from.leaving().end());
  to.delays = from.delays();
  to.kept_ms = from.kept_ms();
  to.paused = from.paused();
  if (from.level() > static_cast<std::uint32_t>(kNewestLevel)) return false;
  to.level = static_cast<CompatLevel>(from.level());
  to.source = from.source();
  to.owner_stamp = from.owner_stamp();
  to.user = from.user();
  if (!read_table(from.arguments(), to.arguments)) return false;
  to.ignores_grouping = !from.grouped() && has_group_arguments(to);
  to.revision = from.revision();
  for (const auto& former : from.former())
    if (!read_former(former, to.former.emplace_back())) return false;
  return true;
}

void write(const BindingDef& from, pb::Binding& to) {
  to.set_vhost(from.vhost);
  to.set_source(from.source);
  to.set_destination(from.destination);
  to.set_to_exchange(!from.to_queue);
  to.set_routing_key(from.routing_key);
  to.set_rank(from.rank);
  to.set_arguments(from.arguments.encode());
}

bool read(const pb::Binding& from, BindingDef& to) {
  to.vhost = from.vhost();
  to.source = from.source();
  to.destination = from.destination();
  to.to_queue = !from.to_exchange();
  to.routing_key = from.routing_key();
  to.rank = from.rank();
  return read_table(from.arguments(), to.arguments);
}

void write(const PolicyDef& from, pb::Policy& to) {
  to.set_vhost(from.vhost);
  to.set_name(from.name);
  to.set_pattern(from.pattern);
  to.set_apply_to(from.apply_to);
  to.set_definition(from.definition);
  to.set_priority(from.priority);
  to.set_is_operator(from.is_operator);
  to.set_limits_classic_queues(from.limits_classic_queues);
}

bool read(const pb::Policy& from, PolicyDef& to) {
  to = {from.vhost(),      from.name(),     from.pattern(),    from.apply_to(),
        from.definition(), from.priority(), from.is_operator(), from.limits_classic_queues()};
  return true;
}

void write(const ParameterDef& from, pb::Parameter& to) {
  to.set_vhost(from.vhost);
  to.set_component(from.component);
  to.set_name(from.name);
  to.set_value(from.value);
}

bool read(const pb::Parameter& from, ParameterDef& to) {
  to = {from.vhost(), from.component(), from.name(), from.value()};
  return true;
}

void write(const ClusterDef& from, pb::Cluster& to) {
  to.set_id(from.id);
  to.set_name(from.name);
  for (const auto& flag : from.flags) to.add_flags(flag);
  if (from.level_chosen) to.set_level(static_cast<std::uint32_t>(from.level) + 1);
  if (from.site == SiteDef{}) return;
  pb::Site& site = *to.mutable_site();
  site.set_revision(from.site.revision);
  site.set_role(static_cast<std::uint32_t>(from.site.role));
  site.set_epoch(from.site.epoch);
  site.set_key(from.site.key);
  site.set_peer_id(from.site.peer_id);
  site.set_peer_name(from.site.peer_name);
  for (const auto& address : from.site.addresses) site.add_addresses(address);
  site.set_fencing(from.site.fencing);
  site.set_complete_until_ms(from.site.complete_until_ms);
  site.set_copies_since(from.site.copies_since);
}

bool read(const pb::Cluster& from, ClusterDef& to) {
  to = {from.id(), from.name(), {from.flags().begin(), from.flags().end()}};
  if (from.level() > static_cast<std::uint32_t>(kNewestLevel) + 1) return false;
  if (from.level() != 0) to.choose_level(static_cast<CompatLevel>(from.level() - 1));
  const pb::Site& site = from.site();
  if (site.role() > static_cast<std::uint32_t>(SiteRole::fenced)) return false;
  to.site = {site.revision(), static_cast<SiteRole>(site.role()), site.epoch(), site.key(), site.peer_id(), site.peer_name(),
             {site.addresses().begin(), site.addresses().end()}, site.fencing(), site.complete_until_ms(),
             site.copies_since()};
  return to.id.empty() || to.id.size() == kIdBytes;
}

void write(const MemberDef& from, pb::Member& to) {
  to.set_id(from.id);
  to.set_node_id(from.node_id);
  to.set_name(from.name);
  to.set_ram(from.ram);
  to.set_witness(from.witness);
  for (const auto& [by, token] : from.out_marks) {
    auto& mark = *to.add_out_marks();
    mark.set_by(by);
    mark.set_token(token);
  }
  for (const auto& [name, value] : from.tags) {
    pb::MemberTag& tag = *to.add_tags();
    tag.set_name(name);
    tag.set_value(value);
  }
}

bool read(const pb::Member& from, MemberDef& to) {
  to = {from.id(), from.node_id(), from.name(), from.ram(), from.witness()};
  for (const auto& mark : from.out_marks()) to.out_marks[mark.by()] = mark.token();
  for (const pb::MemberTag& tag : from.tags()) to.tags[tag.name()] = tag.value();
  return to.id != 0 && to.node_id.size() == kIdBytes;
}

}  // namespace warren::metadata
