#include "node/http/server/page.h"

#include "base/plumbing/gzip.h"
#include "node/http/server/rabbitmqadmin.inc"
#include "node/page/page_files.h"
#include <algorithm>

namespace warren::http {

namespace {

// The page of a node that was built without the management page.
constexpr const char* kNoPage = R"html(<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>Warren</title>
<meta name="viewport" content="width=device-width, initial-scale=1"></head><body>
<h1>Warren</h1>
<p>This node was built without the management page. To have it, install npm and Node.js 18 or later, and build again.</p>
<p>The API below <a href="api/overview">api/</a> and <code>rabbitmqctl</code> show the same facts.</p>
</body></html>
)html";

}  // namespace

std::optional<Response> page_response(const Request& request, const std::string& connect_sources) {
  if (request.method != "GET") return std::nullopt;
  std::string path;
  for (const auto& segment : request.path) path += "/" + segment;
  if (path.empty()) path = "/";
  if (path == "/cli/rabbitmqadmin") {
    Response tool;
    tool.content_type = "text/x-python; charset=utf-8";
    tool.body = kRabbitmqadmin;
    return tool;
  }
  const auto& files = page::page_files();
  const auto file = std::ranges::find(files, path, &page::PageFile::path);
  Response response;
  if (path == "/")
    response.headers.emplace_back(
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src data:; "
        "connect-src 'self'" + connect_sources + "; base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
  response.lasting = path != "/";  // the other names hold a hash of the content
  if (file != files.end()) {
    response.content_type = file->type;
    response.gzip = request.gzip;
    response.body = request.gzip ? std::string(file->gzip) : gunzip(file->gzip, SIZE_MAX).value();
    return response;
  }
  if (path != "/") return std::nullopt;
  response.content_type = "text/html; charset=utf-8";
  response.body = kNoPage;
  return response;
}

}  // namespace warren::http
