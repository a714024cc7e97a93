#include "gateway/http/form_data.h"

#include <catch2/catch.hpp>

#include "gateway/http/text_source.h"

namespace mendfs::gateway {
namespace {

struct ReadPart {
  FormPart part;
  std::string content;
};

/// All parts, read in pieces of this size; then "error" if the form is broken.
Task<void> read_all(ByteSource* source, std::size_t piece_size, std::vector<ReadPart>* parts) {
  FormData form(*source, "xyz");
  while (true) {
    const Result<std::optional<FormPart>> part = co_await form.next();
    if (!part) parts->push_back({{"error", {}}, part.error().message});
    if (!part || !*part) co_return;
    parts->push_back({**part, ""});
    const Buffer room = Buffer::allocate(piece_size);
    while (true) {
      const Result<std::size_t> size = co_await form.read(room);
      if (!size) parts->push_back({{"error", {}}, size.error().message});
      if (!size) co_return;
      parts->back().content.append(text_of(room.view()).substr(0, *size));
      if (*size < piece_size) break;
    }
  }
}

std::vector<ReadPart> parts_of(std::string text, std::size_t piece_size = 1000) {
  TextSource source(std::move(text));
  std::vector<ReadPart> parts;
  Scope scope;
  scope.spawn(read_all(&source, piece_size, &parts));
  return parts;
}

std::string part(const std::string& disposition, const std::string& content) {
  return "--xyz\r\nContent-Disposition: form-data; " + disposition + "\r\nContent-Type: text/plain\r\n\r\n" + content +
         "\r\n";
}

/// Of a file that a form names so.
std::optional<std::string> name_of(const std::string& value) {
  return parts_of(part("name=\"file\"; filename=\"" + value + "\"", "x") + "--xyz--").at(0).part.file_name;
}

}  // namespace

TEST_CASE("A file name that is not ASCII may come in the way of RFC 8187", "[gateway]") {
  const auto name_in = [](const std::string& disposition) {
    return parts_of(part("name=\"file\"; " + disposition, "x") + "--xyz--").at(0).part.file_name;
  };
  CHECK(name_in("filename*=utf-8''na%C3%AFve.txt") == "na\xc3\xafve.txt");
  CHECK(name_in("filename=\"na_ve.txt\"; filename*=UTF-8'en'na%C3%AFve.txt") == "na\xc3\xafve.txt");
  CHECK(name_in("filename*=utf-8''..%2F..%2Fa%2522") == "a%22");
  CHECK(name_in("filename=\"a\"; filename*=latin1''%E9") == "a");
  CHECK_FALSE(name_in("filename*=utf-8''%zz"));
}

TEST_CASE("Only the folders of a path are taken off a file's name", "[gateway]") {
  CHECK(name_of("a/b/c") == "c");
  CHECK(name_of("C:\\\\a\\\\b") == "b");
  CHECK(name_of("back\\slash.txt") == "back\\slash.txt");
  CHECK(name_of("")->empty());
}

TEST_CASE("Parts of a form come out as they went in", "[gateway]") {
  std::string large;
  for (int i = 0; i < 200000; ++i) large.append(i % 7 == 0 ? "\r\n--xy" : "x\r");
  for (const std::size_t piece_size : {std::size_t{1}, std::size_t{4096}, std::size_t{1} << 20}) {
    const std::string& content = piece_size == 1 ? large.substr(0, 3000) : large;
    const auto parts =
        parts_of(part("name=\"file_id\"", "abc") + part("name=\"file\"; filename=\"C:\\x\\a b.txt\"", content) +
                     part("name=empty; filename=\"\"", "") + "--xyz--\r\nepilogue",
                 piece_size);
    REQUIRE(parts.size() == 3);
    CHECK(parts[0].part.name == "file_id");
    CHECK_FALSE(parts[0].part.file_name);
    CHECK(parts[0].content == "abc");
    CHECK(parts[1].part.file_name == "a b.txt");
    CHECK(parts[1].content == content);
    CHECK(parts[2].part.name == "empty");
    CHECK(parts[2].content.empty());
  }
}

TEST_CASE("Names of files as browsers and curl write them", "[gateway]") {
  CHECK(name_of("a%22b.txt") == "a\"b.txt");
  CHECK(name_of("a\\\"b.txt") == "a\"b.txt");
  CHECK(name_of("a%0Ab;c=d.txt") == "a\nb;c=d.txt");
  CHECK(name_of("../../up") == "up");
}

TEST_CASE("A backslash is a letter, unless the sender escapes quotes with it", "[gateway]") {
  for (const char* name : {R"(ends\)", R"(ends\\)", R"(a\\b)", R"(\\a)"}) CHECK(name_of(name) == name);
  CHECK(name_of(R"(a\"b\\c)") == R"(a"b\c)");
  CHECK(name_of(R"(a\";b)") == R"(a";b)");
  CHECK(name_of(R"(ends\")") == R"(ends")");
  const FormPart turned = parts_of(part(R"(filename="ends\"; name="file")", "x") + "--xyz--").at(0).part;
  CHECK(turned.name == "file");
  CHECK(turned.file_name == R"(ends\)");
}

TEST_CASE("A form that breaks off is an error, not a shorter file", "[gateway]") {
  const std::string whole = part("name=\"file\"; filename=\"a\"", "content") + "--xyz--";
  for (std::size_t size = 0; size < whole.size(); ++size) {
    const auto parts = parts_of(whole.substr(0, size));
    REQUIRE_FALSE(parts.empty());
    CHECK(parts.back().part.name == "error");
  }
  CHECK(parts_of("--xyz\r\n" + std::string(10000, 'x')).back().part.name == "error");
}

TEST_CASE("The boundary of a form", "[gateway]") {
  CHECK(boundary_in("multipart/form-data; boundary=----abc") == "----abc");
  CHECK(boundary_in("Multipart/Form-Data; charset=utf-8; boundary=\"a b\"") == "a b");
  CHECK(boundary_in("multipart/form-data") == std::nullopt);
  CHECK(boundary_in("application/json; boundary=x") == std::nullopt);
  CHECK(boundary_in("multipart/form-data; boundary=" + std::string(71, 'x')) == std::nullopt);
}

}  // namespace mendfs::gateway
