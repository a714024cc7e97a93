#include "tests/sim/gateway/requests.h"

#include <fmt/core.h>

#include <algorithm>

#include "gateway/files/collection.h"

namespace mendfs::sim {
namespace {

using namespace std::string_view_literals;

/// What means something to one of the parsers.
constexpr std::string_view kWords[] = {"\r\n",
                                       "\r\n\r\n",
                                       "\r\n ",
                                       "\r",
                                       "\n",
                                       "\0"sv,
                                       " ",
                                       "\t",
                                       "\"",
                                       "\\",
                                       "=",
                                       "====",
                                       ";",
                                       ":",
                                       ",",
                                       "/",
                                       "..",
                                       "%",
                                       "%00",
                                       "%2F",
                                       "%ff",
                                       "\xff",
                                       "\xef\xbb\xbf",
                                       "?",
                                       "&",
                                       "*",
                                       "-",
                                       "--b",
                                       "W/",
                                       "[",
                                       "]",
                                       "{",
                                       "}",
                                       "null",
                                       "true",
                                       "\\ud800",
                                       "0",
                                       "-1",
                                       "0.5",
                                       "1e300",
                                       "1e999",
                                       "nan",
                                       "4294967296",
                                       "9223372036854775808",
                                       "18446744073709551615",
                                       "ffffffffffffffff",
                                       "0\r\n\r\n",
                                       "http://",
                                       ".keys",
                                       "<",
                                       ">",
                                       "(",
                                       ")",
                                       "</a>",
                                       "<a>",
                                       "&a;",
                                       "&#0;",
                                       " xmlns=\"\"",
                                       "<!DOCTYPE a [<!ENTITY a \"b\">]>",
                                       ".upload-0123456789abcdef"};
constexpr std::string_view kFields[] = {"Expect: 100-continue",
                                        "Connection: close",
                                        "Connection: keep-alive",
                                        "Transfer-Encoding: chunked",
                                        "Content-Length: 3",
                                        "Content-Encoding: gzip",
                                        "Host: [::1]:80",
                                        "Origin: http://localhost",
                                        "Accept: text/html",
                                        "Range: bytes=-2",
                                        "If-Range: \"1-1\"",
                                        "If-Match: *",
                                        "If-Match: W/\"a\", \"b\"",
                                        "If-None-Match: *",
                                        "If-Modified-Since: Sunday, 06-Nov-94 08:49:37 GMT",
                                        "If-Unmodified-Since: Sun Nov  6 08:49:37 1994",
                                        "Cache-Control: no-cache",
                                        "Overwrite: F",
                                        "Depth: 0",
                                        "Depth: 1",
                                        "Depth: infinity",
                                        "Destination: /dav/docs",
                                        "If: (Not <DAV:no-lock>)",
                                        "Timeout: Infinite",
                                        "Destination: /fs/docs/a",
                                        "Authorization: Basic Og=="};
constexpr std::string_view kMethods[] = {"GET",  "HEAD",     "PUT",       "POST", "DELETE", "MKCOL",  "MOVE",
                                         "COPY", "PROPFIND", "PROPPATCH", "LOCK", "UNLOCK", "OPTIONS"};

template <class Many>
const auto& one_of(const Many& many, SimRandom& random) {
  return many[random.below(std::size(many))];
}

std::string form_part(const std::string& disposition, const std::string& content) {
  return fmt::format("--b\r\nContent-Disposition: form-data; {}\r\n\r\n{}\r\n", disposition, content);
}

std::vector<Seed> dav_seeds() {
  const std::string patch =
      R"(<propertyupdate xmlns="DAV:" xml:lang="de"><set><prop><a xmlns="urn:a" b="c">d<e/>&amp;</a></prop></set>)"
      "<remove><prop><displayname/></prop></remove></propertyupdate>";
  const std::string find =
      R"(<?xml version="1.0"?><D:propfind xmlns:D="DAV:"><D:prop><D:getetag/><D:quota-used-bytes/><a xmlns="urn:a"/>)"
      "</D:prop></D:propfind>";
  const std::string lock =
      R"(<lockinfo xmlns="DAV:"><lockscope><shared/></lockscope><locktype><write/></locktype><owner>a</owner></lockinfo>)";
  return {{Door::Main, "OPTIONS /dav/", "", "", "200"},
          {Door::Main, "MKCOL /dav/shared/", "", "", "201"},
          {Door::Main, "PUT /dav/shared/a", "X-OC-Mtime: 1000000000.5\r\n", "content", "201"},
          {Door::Main, "GET /dav/shared/a", "If: </dav/docs/a> (Not <urn:a> Not [\"1\"]) ([W/\"2\"])\r\n", "", "200"},
          {Door::Main, "PROPPATCH /dav/shared/a", "", patch, "207"},
          {Door::Main, "PROPFIND /dav/shared", "Depth: 1\r\n", find, "207"},
          {Door::Main, "COPY /dav/shared", "Destination: http://localhost/dav/copied\r\n", "", "201"},
          {Door::Main, "MOVE /dav/copied", "Destination: /dav/shared\r\n", "", "204"},
          {Door::Main, "DELETE /dav/shared", "", "", "204"},
          {Door::Main, "LOCK /dav/locked", "Timeout: Second-60\r\n", lock, "201"},
          {Door::Main, "PROPFIND /dav/", "Depth: 1\r\n", "", "207"},
          {Door::Main, "UNLOCK /dav/locked", "Lock-Token: <urn:a>\r\n", "", "409"}};
}

std::vector<Seed> make_seeds() {
  const std::string is_form = "Content-Type: multipart/form-data; boundary=b\r\n";
  const std::string file = form_part(R"(name="file"; filename="a.txt"; filename*=utf-8''a%2Etxt)", "content");
  const std::string id = gateway::id_of_name("a.txt");
  std::vector<Seed> all = {
      {Door::Main, "PUT /fs/docs/a", "", std::string(600, 'x'), "201"},
      {Door::Main, "POST /files", is_form, file + "--b--\r\n", "200"},
      {Door::Main, "PUT /api/kv/a%20key", "", R"({"value": [1, -2.5e3, {"b": "\u00e9\""}], "c": null})", "200"},
      {Door::Main, "MKCOL /fs/folder", "", "", "201"},
      {Door::Chunks, "CREATE_FILE:b", "", "", "FILE_CREATED"},
      {Door::Main, "GET /fs/docs/a", "Range: bytes=2-400\r\n", "", "206"},
      {Door::Main, "HEAD http://localhost/fs/docs/a", "If-Unmodified-Since: Fri, 01 Jan 2100 00:00:00 GMT\r\n", "",
       "200"},
      {Door::Main, "POST /api/files", is_form, file + "--b--", "200"},
      {Door::Main, "POST /checkpoint", "", "", "200"},
      {Door::Main, "POST /recover/node1", "", "", "200"},
      {Door::Main, "POST /api/nodes", "", R"({"id": "node1", "host": "127.0.0.1", "port": 2000})", "200"},
      {Door::Node, "POST /store", is_form, file + form_part("name=file_id", "id-1") + "--b--", "200"},
      {Door::Node, "GET /store/id-1", "", "", "200"},
      {Door::Node, "POST /checkpoint", "", "", "200"},
      {Door::Node, "GET /health", "", "", "200"},
      {Door::Guarded, "GET /fs/", "Authorization: Basic OnBhc3N3b3Jk\r\n", "", "200"},
      {Door::Guarded, "GET /fs/docs/a", "Authorization: Bearer password\r\n", "", "200"},
      {Door::Master, "FIND_PRIMARY_SERVER", "", "", "PRIMARY_SERVER_INFO:127"},
      {Door::Chunks, "WRITE_FILE:b:some: text", "", "", "FILE_WRITTEN"},
      {Door::Chunks, "READ_FILE:b", "", "", "FILE_CONTENT:some: text"},
      {Door::Chunks, "DELETE_FILE:b", "", "", "FILE_DELETED"}};
  for (const char* path : {"/?after=0",
                           "/health",
                           "/metrics",
                           "/status",
                           "/web/main.js",
                           "/fs/docs?limit=10&after=0",
                           "/api/status",
                           "/api/time/sync",
                           "/api/cluster/status",
                           "/api/raft/status",
                           "/api/files",
                           "/api/kv/a%20key",
                           "/api/events",
                           "/api/locks",
                           "/api/load",
                           "/api/me",
                           "/api/checkpoints",
                           "/api/metadata",
                           "/api/history?after=1.5",
                           "/api/blocks/docs/a?first=0",
                           "/api/du/docs",
                           "/api/trash/docs?after=",
                           "/api/snapshots/docs?name=a&after=",
                           "/api/versions/docs/a"})
    all.push_back({Door::Main, std::string("GET ") + path, "", "", "200"});
  for (const std::string& path :
       {"/files/" + id, "/api/files/" + id, "/api/files/" + id + "/metadata", "/api/files/" + id + "/chunks"})
    all.push_back({Door::Main, "GET " + path, "", "", "200"});
  for (Seed& seed : dav_seeds()) all.push_back(std::move(seed));
  all.insert(
      all.end(),
      {{Door::Main, "POST /api/lab/damage", "", R"({"path": "/docs/a", "block": 0, "copy": 1, "mode": "flip"})", "200"},
       {Door::Main, "MOVE /fs/folder", "Destination: http://localhost/fs/moved\r\nOverwrite: T\r\n", "", "201"},
       {Door::Main, "DELETE /fs/moved", "", "", "204"},
       {Door::Main, "DELETE /api/kv/a%20key", "", "", "200"},
       {Door::Main, "POST /api/nodes/node3/kill", "", "", "200"},
       {Door::Main, "POST /api/nodes/node3/start", "", "", "200"}});
  return all;
}

void mutate(std::string& text, SimRandom& random) {
  // Often at the end, where the name in a path or the value of a field stands.
  const std::size_t at =
      random.one_in(4) ? text.size() - (text.ends_with("\r\n") ? 2 : 0) : random.below(text.size() + 1);
  const std::size_t size = random.one_in(2) ? 0 : random.between(1, 12);
  switch (random.below(8)) {
    case 0:
      text.replace(at, 1, 1, static_cast<char>(random.below(256)));
      break;
    case 1:
      text.erase(at, random.one_in(3) ? std::string::npos : size);
      break;
    case 2: {
      const std::string piece = size > 0 ? text.substr(at, size) : std::string(one_of(kWords, random));
      std::string repeated;
      for (std::uint64_t count = random.one_in(10) ? 3000 : random.between(1, 300); count > 0; --count)
        repeated += piece;
      text.insert(at, repeated);
      break;
    }
    case 3: {
      const std::string other = one_of(seeds(), random).connection().bytes;
      text.replace(at, size, other, random.below(other.size()), random.between(1, 60));
      break;
    }
    default:
      text.replace(at, size, one_of(kWords, random));
  }
}

Connection mutant_of(Seed seed, SimRandom& random) {
  if (speaks_http(seed.door) && random.one_in(6)) seed.line.replace(0, seed.line.find(' '), one_of(kMethods, random));
  while (random.one_in(3)) seed.fields.append(one_of(kFields, random)).append("\r\n");
  for (std::string* part : {&seed.line, &seed.fields, &seed.body})
    while (!part->empty() && random.one_in(part == &seed.body ? 2 : 3)) mutate(*part, random);
  Connection connection = seed.connection(random.one_in(4));
  if (const std::size_t at = connection.bytes.find("HTTP/1.1"); at != std::string::npos && random.one_in(10))
    connection.bytes.replace(at, 8, "HTTP/1.0");
  while (random.one_in(4)) mutate(connection.bytes, random);
  return connection;
}

}  // namespace

Connection Connection::from_input(std::string_view input) {
  if (input.size() < 2) return {};
  return {static_cast<Door>(static_cast<std::uint8_t>(input[0]) % kDoorCount), static_cast<std::uint8_t>(input[1]),
          std::string(input.substr(2))};
}

std::string Connection::to_input() const {
  return std::string{static_cast<char>(door), static_cast<char>(piece_size)} + bytes;
}

Connection Seed::connection(bool in_chunks) const {
  if (!speaks_http(door)) return {door, 0, line};
  std::string rest = fmt::format("Content-Length: {}\r\n\r\n{}", body.size(), body);
  if (in_chunks) {
    rest = "Transfer-Encoding: chunked\r\n\r\n";
    constexpr std::size_t kChunkSize = 40;
    for (std::size_t at = 0; at < body.size(); at += kChunkSize)
      rest +=
          fmt::format("{:x};a=\"b\"\r\n{}\r\n", std::min(kChunkSize, body.size() - at), body.substr(at, kChunkSize));
    rest += body.empty() ? "0\r\n\r\n" : "0\r\nTrailer: c\r\n\r\n";
  }
  return {door, 0, fmt::format("{} HTTP/1.1\r\nHost: localhost\r\n{}{}", line, fields, rest)};
}

const std::vector<Seed>& seeds() {
  static const std::vector<Seed> all = make_seeds();
  return all;
}

Connection mutant(SimRandom& random) {
  Connection connection = mutant_of(one_of(seeds(), random), random);
  if (random.one_in(5)) connection.bytes += mutant_of(one_of(seeds(), random), random).bytes;
  if (random.one_in(2))
    connection.piece_size = static_cast<std::uint8_t>(random.between(1, random.one_in(2) ? 3 : 255));
  return connection;
}

}  // namespace mendfs::sim
