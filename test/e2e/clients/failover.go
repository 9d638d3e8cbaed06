// go-redis in three modes. cluster_clients.py describes what this program does.
package main

import (
	"fmt"
	"io"
	"os"
	"path"
	"strings"
	"time"

	redis "gopkg.in/redis.v5"
)

const script = "return redis.call('GET', KEYS[1])"

func step(client redis.Cmdable, key string) (interface{}, error) {
	if err := client.Set(key, key, 0).Err(); err != nil {
		return nil, err
	}
	value, err := client.Eval(script, []string{key}).Result()
	if err == redis.Nil {
		return nil, nil
	}
	return value, err
}

func work(name string, client redis.Cmdable) {
	if !strings.Contains(os.Getenv("MODES"), path.Base(name)) {
		return
	}
	for number := 0; ; number++ {
		key := fmt.Sprintf("%s:%d", name, number)
		if value, err := step(client, key); err != nil {
			fmt.Println(name, "error", err)
		} else if value != key {
			fmt.Println(name, "wrong", key)
		} else {
			fmt.Println(name, "ok", key)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func main() {
	var nodes []string
	for _, port := range os.Args[1:] {
		nodes = append(nodes, "127.0.0.1:"+port)
	}
	go work("go-redis/plain", redis.NewClient(&redis.Options{Addr: nodes[0], MaxRetries: 3}))
	go work("go-redis/cluster", redis.NewClusterClient(&redis.ClusterOptions{Addrs: nodes}))
	go work("go-redis/sentinel", redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "mymaster", SentinelAddrs: nodes, MaxRetries: 3}))
	io.Copy(io.Discard, os.Stdin)
}
