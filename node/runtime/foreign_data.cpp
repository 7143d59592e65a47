#include "node/runtime/foreign_data.h"

#include <fmt/format.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>

#include "base/plumbing/durable_file.h"
#include "base/text.h"
#include "cluster/membership/local_state.h"

namespace warren::server {

namespace fs = std::filesystem;

namespace {

constexpr const char* kNote =
    "load_definitions";  ///< a file in the new folder that names the definitions to load

bool is_there(const fs::path& path) {
  std::error_code ignored;
  return fs::exists(path, ignored);
}

/// Detects RabbitMQ's data by the schema file of versions up to 3.13, or by its replacement in 4.x.
/// Returns an empty text for other folders.
std::string rabbitmq_version(const fs::path& folder) {
  if (is_there(folder / "schema.DAT")) return "3.10";
  return is_there(folder / "coordination") && is_there(folder / "rabbit_serial") ? "4" : "";
}

/// Describes the process that the pid file names, if it is a running Erlang VM.
std::string running_on(const std::string& data_dir) {
  std::ifstream in(data_dir + ".pid");
  long pid = 0;
  if (!(in >> pid) || pid <= 1 || (::kill(static_cast<pid_t>(pid), 0) != 0 && errno != EPERM))
    return {};
  std::ifstream name(fmt::format("/proc/{}/comm", pid));
  std::string program;
  return std::getline(name, program) && program.starts_with("beam") ? std::to_string(pid) : "";
}

Result<void> write_note(const fs::path& folder, const std::string& definitions) {
  std::error_code ignored;  // replace_file() reports a missing folder
  fs::create_directories(folder, ignored);
  return replace_file(folder / kNote, definitions, 0640);
}

Result<void> move_folder(const fs::path& from, const fs::path& to) {
  std::error_code error;
  fs::rename(from, to, error);
  if (!error) return {};
  return make_error(Errc::io, fmt::format("cannot move {} to {}: {}", from.string(), to.string(),
                                          error.message()));
}

std::string noted(const fs::path& folder) {
  std::ifstream in(folder / kNote, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

}  // namespace

Result<Succession> succeed_rabbitmq(const ForeignData& data) {
  const fs::path folder = data.data_dir;
  const fs::path fresh = data.data_dir + ".new";
  Succession out;
  const std::string version = rabbitmq_version(folder);
  if (version.empty() || is_there(membership::StateFile(data.data_dir).path())) {
    if (!is_there(folder) && is_there(fresh / kNote))  // a crash between the two moves
      if (auto moved = move_folder(fresh, folder); !moved) return moved.error();
    out.definitions = noted(folder);
    return out;
  }
  const fs::path above = folder.parent_path().parent_path();
  const std::string exported = above / "definitions.json";
  const std::string found = data.definitions.empty() ? exported : std::string();
  if (!found.empty() && !is_there(found))
    return make_error(
        Errc::conflict,
        fmt::format("{0} holds RabbitMQ's data, which this server cannot read, and there is no {1} "
                    "to take users, queues and policies from. Go back and export them: 'apt "
                    "install rabbitmq-server', '{2}', 'apt install "
                    "./warren_*.deb'. To start empty instead, move {0} away",
                    data.data_dir, exported,
                    printed_command("rabbitmqctl export_definitions", {}, {exported})));
  if (const std::string pid = running_on(data.data_dir); !pid.empty())
    return make_error(Errc::conflict, fmt::format("RabbitMQ runs on {} (process {}): stop it first",
                                                  data.data_dir, pid));
  const fs::path aside = fmt::format("{}-rabbitmq-{}", data.data_dir, version);
  if (is_there(aside))
    return make_error(
        Errc::conflict,
        fmt::format("{} holds RabbitMQ's data, and {} is there already: move one of them away",
                    data.data_dir, aside.string()));
  if (auto written = write_note(fresh, found); !written) return written.error();
  if (auto moved = move_folder(folder, aside); !moved) return moved.error();
  if (auto moved = move_folder(fresh, folder); !moved) return moved.error();
  out.moved_to = aside;
  out.definitions = found;
  return out;
}

void forget_succession(const std::string& data_dir) {
  std::error_code ignored;
  fs::remove(fs::path(data_dir) / kNote, ignored);
}

}  // namespace warren::server
