#include "cluster/membership/local_state.h"

#include "base/plumbing/durable_file.h"
#include "base/plumbing/json_reader.h"
#include "cluster/membership/node_view.h"

#include <boost/json.hpp>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>

namespace warren::membership {

namespace json = boost::json;

namespace {

constexpr std::int64_t kFormat = 1;
constexpr std::size_t kFileMax = 1 << 20;

Error damaged(std::string what) {
  return make_error(Errc::corruption, "the cluster state file is damaged: " + std::move(what));
}

Error file_error(const char* what, const std::string& path) {
  return make_error(Errc::io, fmt::format("cannot {} {}: {}", what, path, std::strerror(errno)));
}

}  // namespace

Result<void> rename_members(LocalState& state, const std::vector<std::pair<std::string, std::string>>& names) {
  std::vector<metadata::MemberDef> renamed = state.members;
  for (const auto& [from, to] : names) {
    const auto at = std::ranges::find(state.members, from, &metadata::MemberDef::name);
    if (at == state.members.end())
      return make_error(Errc::not_found, "not_a_cluster_node: " + from + " is not a member of this cluster");
    renamed[static_cast<std::size_t>(at - state.members.begin())].name = to;
  }
  for (const auto& member : renamed)
    if (std::ranges::count(renamed, member.name, &metadata::MemberDef::name) > 1)
      return make_error(Errc::conflict, "two members would be called " + member.name);
  state.members = std::move(renamed);
  return {};
}

std::uint64_t next_incarnation(std::uint64_t last, Millis wall_ms, std::uint32_t chance) {
  constexpr std::uint64_t kInASecond = 1 << 20;
  const auto seconds = static_cast<std::uint64_t>(std::max<Millis>(wall_ms, 0) / 1'000);
  return std::max(last + 1, seconds * kInASecond) + chance % kInASecond;
}

std::uint64_t member_number(std::string_view node_id) {
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < 8 && i < node_id.size(); ++i)
    number = number << 8 | static_cast<unsigned char>(node_id[i]);
  return number == 0 ? 1 : number;
}

std::string make_id(const std::function<void(char*, std::size_t)>& random) {
  std::string id(kIdBytes, '\0');
  do random(id.data(), id.size());
  while (id.compare(0, 8, std::string_view("\0\0\0\0\0\0\0\0", 8)) == 0);
  return id;
}

std::string encode(const LocalState& state) {
  json::array members;
  for (const auto& member : state.members)
    members.push_back(json::object{
        {"name", member.name}, {"node_id", to_hex(member.node_id)}, {"ram", member.ram}, {"witness", member.witness}});
  json::array forget;
  for (const auto& name : state.forget) forget.push_back(json::value(name));
  json::array formerly;
  for (const auto& id : state.formerly) formerly.push_back(json::value(to_hex(id)));
  json::array left_behind;
  for (const auto& id : state.left_behind) left_behind.push_back(json::value(to_hex(id)));
  json::array flags;
  for (const auto& flag : state.flags) flags.push_back(json::value(flag));
  return json::serialize(json::object{{"format", kFormat},
                                      {"node_id", to_hex(state.node_id)},
                                      {"incarnation", state.incarnation},
                                      {"cluster_id", to_hex(state.cluster_id)},
                                      {"cluster_name", state.cluster_name},
                                      {"ram", state.ram},
                                      {"witness", state.witness},
                                      {"wipe", state.wipe},
                                      {"keep_store", state.keep_store},
                                      {"synced", state.synced},
                                      {"joining_as", to_hex(state.joining_as)},
                                      {"joining_cluster", to_hex(state.joining_cluster)},
                                      {"force_boot", state.force_boot},
                                      {"forget", std::move(forget)},
                                      {"taking_over", state.taking_over},
                                      {"recovers_queues", state.recovers_queues},
                                      {"left_behind", std::move(left_behind)},
                                      {"rested", state.rested},
                                      {"rested_copies", state.rested_copies},
                                      {"formerly", std::move(formerly)},
                                      {"members", std::move(members)},
                                      {"flags", std::move(flags)},
                                      {"founding", to_json(state.founding)},
                                      {"older_cluster_node", state.older_cluster_node},
                                      {"release", state.release}}) +
         "\n";
}

Result<LocalState> decode(std::string_view text) {
  boost::system::error_code ec;
  const json::value parsed = json::parse({text.data(), text.size()}, ec);
  if (ec) return damaged("no JSON object");
  const JsonReader from(parsed);
  if (const std::int64_t format = from["format"].integer(); format > kFormat)
    return make_error(Errc::unsupported, fmt::format("the cluster state file has format {}: written by a "
                                                     "newer release", format));
  LocalState state;
  state.node_id = read_id(from["node_id"]);
  state.cluster_id = read_id(from["cluster_id"], true);
  state.joining_as = read_id(from["joining_as"], true);
  if (from["joining_cluster"].exists()) state.joining_cluster = read_id(from["joining_cluster"], true);
  state.incarnation = from["incarnation"].number();
  state.cluster_name = text_in(from, "cluster_name");
  state.ram = flag_in(from, "ram");
  state.witness = flag_in(from, "witness");
  state.wipe = flag_in(from, "wipe");
  state.synced = flag_in(from, "synced");
  state.force_boot = flag_in(from, "force_boot");
  state.taking_over = flag_in(from, "taking_over");
  state.rested = flag_in(from, "rested");
  state.rested_copies = flag_in(from, "rested_copies");
  state.recovers_queues = flag_in(from, "recovers_queues");
  state.keep_store = text_in(from, "keep_store");
  if (!state.keep_store.empty() && state.keep_store != kDamagedStore) state.keep_store = kKeptStore;
  state.formerly = read_ids(from["formerly"]);
  state.left_behind = read_ids(from["left_behind"]);
  state.forget = read_names(from["forget"]);
  state.flags = read_names(from["flags"]);
  state.release = text_in(from, "release");
  state.founding = read_founding(from["founding"]);
  state.older_cluster_node = text_in(from, "older_cluster_node");
  for (const JsonReader& member : from["members"].items()) {
    const std::string id = read_id(member["node_id"]), name = member["name"].text();
    if (name.empty()) member["name"].reject("a node name");
    state.members.push_back({member_number(id), id, name, flag_in(member, "ram"), flag_in(member, "witness")});
  }
  if (!from.ok()) return damaged(from.fault());
  return state;
}

Result<StateLock> StateLock::take(const std::string& data_dir) {
  // The directory itself: no file to own, and a tool run by root leaves nothing behind that the service cannot open.
  const int fd = ::open(data_dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return file_error("open", data_dir);
  StateLock lock(fd);
  while (::flock(fd, LOCK_EX | LOCK_NB) != 0) {
    if (errno == EINTR) continue;
    if (errno == EWOULDBLOCK)
      return make_error(Errc::conflict, fmt::format("the data directory {} is in use by another process: its node is "
                                                    "already running or starting, or a tool changes it", data_dir));
    return file_error("lock", data_dir);
  }
  return lock;
}

StateLock::~StateLock() {
  if (fd_ >= 0) ::close(fd_);
}

Result<std::optional<LocalState>> StateFile::read() const {
  const int fd = ::open(path().c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0 && errno == ENOENT) return std::optional<LocalState>();
  if (fd < 0) return file_error("open", path());
  ::close(fd);
  std::ifstream in(path(), std::ios::binary);
  std::string text((std::istreambuf_iterator<char>(in)), {});
  if (in.bad()) return file_error("read", path());
  if (text.size() > kFileMax) return damaged("too large");
  auto state = decode(text);
  if (!state) return make_error(state.error().code, state.error().text + " (" + path() + ")");
  return std::optional<LocalState>(std::move(*state));
}

Result<void> StateFile::write(const LocalState& state) const {
  // Root may write here for the tools, in a directory of the service's user.
  return replace_file(path(), encode(state), 0600, FileOwner::unchanged);
}

}  // namespace warren::membership
