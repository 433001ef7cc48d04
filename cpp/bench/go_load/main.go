// A load generator for etcd, through its Go client (./dev bench peers).
//
//	go_load fill|put|get|cas|follow IN_FLIGHT SECONDS KEYS HOST:PORT...
//
// It prints "ready" when it is connected, and then the operations per second. Any error ends it.
// "fill" writes each key once, however long that takes. "cas" gives each worker its own keys, whose
// revisions it knows, so every comparison succeeds. "follow" ends when a prefix watch has seen all puts.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

var value = strings.Repeat("x", 100)

type store struct {
	put, get func(key string) error
	// Reads all revisions, and returns a compare-and-set. No two callers may share a key.
	prepareCas func() func(key string) error
	// Counts the changes of all keys from now on.
	follow func(count *atomic.Int64)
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

// Requests go to the leader, which spares etcd a forwarding hop.
func connectEtcd(addresses []string) store {
	background := context.Background()
	client := must(etcd.New(etcd.Config{Endpoints: addresses}))
	for _, address := range addresses {
		if status := must(client.Status(background, address)); status.Leader == status.Header.MemberId {
			client.SetEndpoints(address)
		}
	}
	return store{
		put: func(key string) error {
			_, err := client.Put(background, key, value)
			return err
		},
		get: func(key string) error {
			reply, err := client.Get(background, key)
			if err == nil && len(reply.Kvs) != 1 {
				return errors.New("not found: " + key)
			}
			return err
		},
		follow: func(count *atomic.Int64) {
			replies := client.Watch(background, "key:", etcd.WithPrefix(), etcd.WithCreatedNotify())
			<-replies
			go func() {
				for reply := range replies {
					check(reply.Err())
					count.Add(int64(len(reply.Events)))
				}
			}()
		},
		prepareCas: func() func(key string) error {
			revisions := map[string]*int64{}
			for _, each := range must(client.Get(background, "key:", etcd.WithPrefix(), etcd.WithKeysOnly())).Kvs {
				revisions[string(each.Key)] = &each.ModRevision
			}
			return func(key string) error {
				unchanged := etcd.Compare(etcd.ModRevision(key), "=", *revisions[key])
				reply, err := client.Txn(background).If(unchanged).Then(etcd.OpPut(key, value)).Commit()
				if err != nil {
					return err
				}
				if !reply.Succeeded {
					return errors.New("changed: " + key)
				}
				*revisions[key] = reply.Header.Revision
				return nil
			}
		},
	}
}

func main() {
	if len(os.Args) < 6 {
		log.Fatal("usage: go_load fill|put|get|cas|follow IN_FLIGHT SECONDS KEYS HOST:PORT...")
	}
	debug.SetGCPercent(800)
	verb, inFlight, keys := os.Args[1], must(strconv.Atoi(os.Args[2])), must(strconv.Atoi(os.Args[4]))
	length := must(time.ParseDuration(os.Args[3] + "s"))
	peer := connectEtcd(os.Args[5:])
	request := peer.put
	var followed atomic.Int64
	if verb == "follow" {
		peer.follow(&followed)
	} else if verb == "get" {
		request = peer.get
	} else if verb == "cas" {
		request = peer.prepareCas()
	}

	fmt.Println("ready")
	begun := time.Now()
	var next, done atomic.Int64
	var workers sync.WaitGroup
	for worker := range inFlight {
		workers.Go(func() {
			for verb == "fill" || time.Since(begun) < length {
				number := rand.IntN(keys)
				if verb == "cas" {
					number = worker + inFlight*rand.IntN(keys/inFlight)
				} else if verb == "fill" {
					if number = int(next.Add(1)) - 1; number >= keys {
						return
					}
				}
				check(request(fmt.Sprintf("key:%06d", number)))
				done.Add(1)
			}
		})
	}
	workers.Wait()
	for verb == "follow" && followed.Load() < done.Load() {
		time.Sleep(time.Millisecond)
	}
	fmt.Printf("%.1f\n", float64(done.Load())/time.Since(begun).Seconds())
}
