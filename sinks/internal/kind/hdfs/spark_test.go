package hdfs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"

	"forebay/internal/test/testserver"
	"forebay/sinks"
)

const sparkScript = `import sys
from pyspark.sql import SparkSession
spark = (SparkSession.builder.master("local[1]").config("spark.ui.enabled", "false")
    .config("spark.driver.host", "127.0.0.1").getOrCreate())
rows = spark.read.parquet(sys.argv[1]).select("dt", "offset").collect()
print(rows[0].dt, len(rows), len(set(rows)))
`

// sparkReadsThePage: Spark reads by Hadoop's RPC, while half a file lies in the directory.
func sparkReadsThePage(t *testing.T, h *testserver.HDFS) {
	page, err := os.ReadFile("../../../../docs/sinks/hdfs.md")
	must(t, err)
	_, text, _ := strings.Cut(string(page), "[sinks.lake.hdfs]\n")
	text, _, _ = strings.Cut(text, "```")
	s := defaults()
	must(t, toml.NewDecoder(strings.NewReader(text)).DisallowUnknownFields().Decode(s))
	s.Validate(sinks.Setup{}, func(key, text string, args ...any) { t.Errorf(key+": "+text, args...) })
	s.NameNodes = []string{h.URL}
	deliveredOnce(t, opened(t, s), s, 100)
	halfWritten(t, folderOf(t, s), fmt.Sprintf("dt=2023-11-14/batch-0-%020d.1.parquet", 2))

	readers := testserver.Installed("readers")
	spark := exec.CommandContext(t.Context(), testserver.Python(t), "-c", sparkScript, "hdfs://"+h.RPC+s.Dir)
	spark.Dir = t.TempDir()
	spark.Env = append(os.Environ(), "PYTHONPATH="+readers, "SPARK_HOME="+filepath.Join(readers, "pyspark"),
		"SPARK_LOCAL_IP=127.0.0.1", "PYSPARK_PYTHON="+spark.Path, "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1")
	if out, err := spark.CombinedOutput(); err != nil || !strings.Contains(string(out), "2023-11-14 100 100\n") {
		t.Errorf("Spark, from .ci/install-readers: %v\n%s", err, out)
	}
}
