#include "gateway/site/access.h"

#include <catch2/catch.hpp>

namespace mendfs::gateway {
namespace {

bool is_foreign(const std::string& host, const std::string& origin = "") {
  Request request;
  request.fields = {{"host", host}};
  if (!origin.empty()) request.fields.push_back({"ORIGIN", origin});
  return foreign_site(request, {"Files.Example"}).has_value();
}

std::optional<std::string> secret(const std::string& authorization) {
  Request request;
  request.fields = {{"Authorization", authorization}};
  const std::optional<Credentials> given = credentials_in(request);
  return given ? std::optional(given->secret) : std::nullopt;
}

}  // namespace

TEST_CASE("Only pages of the gateway itself may use it", "[gateway]") {
  for (const char* host : {"localhost", "LOCALHOST:5000", "127.0.0.1:5000", "[::1]:5000", "files.example:80"})
    CHECK_FALSE(is_foreign(host));
  for (const char* host : {"other.example", "localhost.other.example", "127.0.0.1.other.example", "10.com"})
    CHECK(is_foreign(host));
  CHECK_FALSE(is_foreign("localhost:5000", "http://localhost:5000"));
  CHECK_FALSE(is_foreign("files.example", "https://files.example"));
  for (const char* origin :
       {"null", "http://localhost", "http://localhost:5001", "http://other.example", "localhost:5000"})
    CHECK(is_foreign("localhost:5000", origin));
}

TEST_CASE("Passwords and tokens come in the field Authorization", "[gateway]") {
  CHECK(secret("Basic YW5uOm9wZW46c2VzYW1l") == "open:sesame");
  CHECK(secret("Basic Og==") == "");
  CHECK(secret("Basic OmE=") == "a");
  CHECK(secret("bearer  token") == "token");
  for (const char* field :
       {"", "Basic", "Basic ", "Basic %%%%", "Basic YW5u", "Digest abc", "Basic ====", "Basic O===", "Basic =Og="})
    CHECK_FALSE(secret(field));
}

TEST_CASE("A hash of a password is told from anything else", "[gateway]") {
  const std::string hash = "$1$salt$qJH7.N4xYta3aEG/dfqo/0";
  for (const std::string& text : {hash, "\xef\xbb\xbf" + hash + " \r\n", "# old\r\r\t" + hash + "\r"})
    CHECK(*Password::hash_in(text) == hash);
  for (const char* text : {"", "password", "$", "$99$salt$hash", "$1$salt$qJH7", "# $1$salt$qJH7.N4xYta3aEG/dfqo/0"})
    CHECK_FALSE(Password::hash_in(text).ok());
}

TEST_CASE("A Destination is on this gateway under each of its names", "[gateway]") {
  const auto is_elsewhere = [](const std::string& destination) {
    Request request;
    request.own = {"127.0.0.1", 5000};
    request.fields = {{"Host", "10.0.0.1:8080"}, {"Destination", destination}};
    return leads_elsewhere(request, {"files.example"});
  };
  for (const char* here : {"/fs/http://a", "http://10.0.0.1:8080/fs/a", "http://localhost:5000/fs/a",
                           "http://127.0.0.1:5000/fs/a", "https://Files.Example/fs/a"})
    CHECK_FALSE(is_elsewhere(here));
  for (const char* other : {"http://other.example:5000/fs/a", "http://localhost/fs/a", "http://10.0.0.2:5000/fs/a"})
    CHECK(is_elsewhere(other));
}

}  // namespace mendfs::gateway
