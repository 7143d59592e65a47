#include "node/standby/link/conversation.h"

#include <boost/json/parse.hpp>
#include <utility>

#include "base/bytes.h"
#include "base/json_text.h"

namespace warren::standby {

void Conversation::send(Kind kind, std::uint32_t id, std::string_view method, Body body) {
  std::string fields, head;
  append_json(fields, body.fields);
  ByteWriter out(head);
  out.u8(static_cast<std::uint8_t>(kind));
  out.u32(id);
  out.str8(method);
  out.str32(fields);
  send_(std::move(head), std::move(body.bytes));
}

void Conversation::ask(std::string_view method, Body request, Reply reply) {
  const std::uint32_t id = next_id_++;
  asked_.insert_or_assign(id, std::move(reply));
  send(Kind::request, id, method, std::move(request));
}

Result<void> Conversation::on_frame(std::string frame) {
  const auto broken = [] {
    return make_error(Errc::corruption, "the other cluster has broken the standby protocol");
  };
  ByteReader in(frame);
  const auto kind = static_cast<Kind>(in.u8());
  const std::uint32_t id = in.u32();
  const std::string method(in.str8());
  boost::system::error_code not_json;
  json::value fields = json::parse(in.str32(), not_json);
  if (!in.ok() || not_json || !fields.is_object()) return broken();
  frame.erase(0, frame.size() - in.remaining());
  Body body{std::move(fields.get_object()), std::move(frame)};

  if (kind == Kind::request && serve_ && serving_ < kOpenMax) {
    ++serving_;
    serve_(method, std::move(body), [this, alive = std::weak_ptr(alive_), id](Result<Body> answer) {
      if (alive.expired()) return;
      --serving_;
      if (answer) return send(Kind::answer, id, "", std::move(*answer));
      send(Kind::answer, id, "", {cluster_access::failure_fields(answer.error())});
    });
    return {};
  }
  auto asked = kind == Kind::answer ? asked_.extract(id) : decltype(asked_)::node_type();
  if (asked.empty()) return broken();
  if (auto good = failure_in(body.fields); !good)
    asked.mapped()(good.error());
  else
    asked.mapped()(std::move(body));
  return {};
}

}  // namespace warren::standby
