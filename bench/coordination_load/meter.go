// The measurement: rate, latencies and CPU time over the same span of time.

package main

import (
	"encoding/json"
	"log"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const warmUp = 500 * time.Millisecond

type meter struct {
	began      time.Time // the start of the warm-up
	mutex      sync.Mutex
	operations int
	latencies  []time.Duration
}

// A reading has the totals up to one moment.
type reading struct {
	at                 time.Time
	operations         int
	latencies          []time.Duration
	servers, generator float64 // CPU seconds
}

func cpuSeconds(pid int) float64 {
	var used unix.Timespec
	check(unix.ClockGettime(int32(^pid<<3|2), &used)) // as clock_getcpuclockid()
	return time.Duration(used.Nano()).Seconds()
}

// record counts operations that began at start, and have just ended.
func (m *meter) record(start time.Time, operations int) {
	latency := time.Since(start)
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.operations += operations
	m.latencies = append(m.latencies, latency)
}

func (m *meter) read() reading {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	now := reading{time.Now(), m.operations, m.latencies, 0, cpuSeconds(os.Getpid())}
	for _, pid := range strings.Split(*pids, ",") {
		now.servers += cpuSeconds(must(strconv.Atoi(pid)))
	}
	return now
}

// run repeats each step in a goroutine that never ends, and prints the report.
func (m *meter) run(steps []func()) {
	m.began = time.Now()
	go together(len(steps), func(index int) {
		for {
			steps[index]()
		}
	})
	time.Sleep(warmUp)
	first := m.read()
	time.Sleep(*duration)
	report(first, m.read())
}

func report(first, last reading) {
	latencies := append([]time.Duration(nil), last.latencies[len(first.latencies):]...)
	if len(latencies) == 0 {
		log.Fatal("nothing was answered")
	}
	sort.Slice(latencies, func(i, j int) bool { return latencies[i] < latencies[j] })
	seconds := last.at.Sub(first.at).Seconds()
	check(json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"rate":           float64(last.operations-first.operations) / seconds,
		"median_ms":      latencies[len(latencies)/2].Seconds() * 1000,
		"p99_ms":         latencies[len(latencies)*99/100].Seconds() * 1000,
		"servers_cpus":   (last.servers - first.servers) / seconds,
		"generator_cpus": (last.generator - first.generator) / seconds,
	}))
}
