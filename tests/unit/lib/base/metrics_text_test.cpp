#include "base/metrics_text.h"

#include <catch2/catch.hpp>

using namespace mendfs;
using namespace std::chrono_literals;

TEST_CASE("Metrics are written as Prometheus reads them", "[metrics]") {
  MetricsText text;
  text.begin("a_bytes", "gauge", "Bytes.");
  text.add(1.5, {{"name", "a\"b\\c\n"}, {"slot", "2"}});
  text.tell("b_total", "counter", "More.", 3'000'000'000.0);
  CHECK(text.take() ==
        "# HELP a_bytes Bytes.\n# TYPE a_bytes gauge\na_bytes{name=\"a\\\"b\\\\c\\n\",slot=\"2\"} 1.5\n"
        "# HELP b_total More.\n# TYPE b_total counter\nb_total 3000000000\n");
}

TEST_CASE("A label is UTF-8, whatever bytes its name has", "[metrics]") {
  MetricsText text;
  text.begin("a", "gauge", "A.");
  text.add(1, {{"mount", "/caf\xE9/caf\xC3\xA9"}});
  CHECK(text.take().ends_with("a{mount=\"/caf\\\\xE9/caf\xC3\xA9\"} 1\n"));
}

TEST_CASE("Calls become a histogram, which counts upwards", "[metrics]") {
  CallTable calls;
  calls["read"].add(200us, 512);
  calls["read"].add(3ms, 0);
  calls["read"].add(1min, 0);
  MetricsText text;
  text.tell_calls("x", calls);
  const std::string written = text.take();
  for (const char* line : {"x_duration_seconds_bucket{call=\"read\",le=\"0.0001\"} 0\n",
                           "x_duration_seconds_bucket{call=\"read\",le=\"0.00025\"} 1\n",
                           "x_duration_seconds_bucket{call=\"read\",le=\"0.005\"} 2\n",
                           "x_duration_seconds_bucket{call=\"read\",le=\"5\"} 2\n",
                           "x_duration_seconds_bucket{call=\"read\",le=\"+Inf\"} 3\n",
                           "x_duration_seconds_count{call=\"read\"} 3\n", "x_bytes_total{call=\"read\"} 512\n"})
    CHECK(written.find(line) != std::string::npos);
}
