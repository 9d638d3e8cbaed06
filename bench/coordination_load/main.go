// The load generator of bench/coordination: the same workloads for go-fish and for etcd.
// It prints one line of JSON. Any error of a server ends it.
package main

import (
	"flag"
	"fmt"
	"log"
	"math/rand"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

const (
	pathCount    = 10000
	value        = "0123456789abcdef0123456789abcdef"
	leaseSeconds = 600 // outlasts the granting of all leases, however slow
	leaseBatch   = 20
	watchPeriod  = 100 * time.Millisecond
)

var (
	server       = flag.String("server", "gofish", "gofish, etcd or etcd-shared")
	port         = flag.Int("port", 0, "of the leader, on loopback")
	pids         = flag.String("pids", "", "of the nodes, with commas")
	duration     = flag.Duration("duration", time.Second, "of the measurement")
	clientCount  = flag.Int("clients", 1, "that write, lock or renew")
	watcherCount = flag.Int("watchers", 0, "further clients, which watch")
	lockCount    = flag.Int("locks", 1, "for all clients together")
	leaseCount   = flag.Int("leases", 0, "for all clients together")
)

// A client belongs to one goroutine.
type client interface {
	put(path string) (revision int64)
	// watch reports each change from now on, from another goroutine. It uses up the client.
	watch(prefix string, changed func(revision int64))
	mutex(path string) sync.Locker
	grant(count int) (leases []int64)
	renew(leases []int64)
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect() client {
	address := fmt.Sprint("127.0.0.1:", *port)
	if *server == "gofish" {
		return dialGofish(address)
	}
	return dialEtcd(address, *server == "etcd-shared")
}

// together runs work in count goroutines, and waits for them.
func together(count int, work func(index int)) {
	var group sync.WaitGroup
	group.Add(count)
	for i := 0; i < count; i++ {
		go func(index int) {
			work(index)
			group.Done()
		}(i)
	}
	group.Wait()
}

// A workload prepares one client, and returns the step that the client repeats.
type workload func(m *meter, c client, index int) (step func())

func writes(m *meter, c client, index int) func() {
	for i := index; i < *watcherCount; i += *clientCount {
		connect().watch(fmt.Sprint("/idle/", i, "/"), func(int64) {
			log.Fatal("an idle watcher has an event")
		})
	}
	return func() {
		start := time.Now()
		c.put(fmt.Sprint("/data/", rand.Intn(pathCount)))
		m.record(start, 1)
	}
}

func locks(m *meter, c client, index int) func() {
	mutex := c.mutex(fmt.Sprint("/locks/", index%*lockCount))
	return func() {
		start := time.Now()
		mutex.Lock()
		m.record(start, 1)
		mutex.Unlock()
	}
}

func watchers(m *meter, c client, _ int) func() {
	var start atomic.Value
	seen := make(chan int64, *watcherCount)
	together(*watcherCount, func(int) {
		connect().watch("/config/", func(revision int64) {
			m.record(start.Load().(time.Time), 1)
			seen <- revision
		})
	})
	ticks := time.Tick(watchPeriod)
	return func() {
		<-ticks
		start.Store(time.Now())
		revision := c.put("/config/path")
		for i := 0; i < *watcherCount; i++ {
			if <-seen != revision {
				log.Fatal("a watcher has the wrong event")
			}
		}
	}
}

// leases renews each lease once during the measurement. The clients are evenly out of step.
func leases(m *meter, c client, index int) func() {
	batches := make([][]int64, *leaseCount / *clientCount / leaseBatch)
	for i := range batches {
		batches[i] = c.grant(leaseBatch)
	}
	period := *duration / time.Duration(len(batches))
	offset := period * time.Duration(index) / time.Duration(*clientCount)
	turn := 0
	return func() {
		time.Sleep(time.Until(m.began.Add(offset + period*time.Duration(turn))))
		start := time.Now()
		c.renew(batches[turn%len(batches)])
		m.record(start, leaseBatch)
		turn++
	}
}

func main() {
	flag.Parse()
	prepare := map[string]workload{
		"writes": writes, "locks": locks, "watchers": watchers, "leases": leases,
	}[flag.Arg(0)]
	if prepare == nil {
		log.Fatalf("unknown workload %q", flag.Arg(0))
	}
	debug.SetGCPercent(800) // leaves more of the CPUs to the servers

	connect().put("/first")
	var m meter
	steps := make([]func(), *clientCount)
	together(len(steps), func(index int) { steps[index] = prepare(&m, connect(), index) })
	m.run(steps)
}
