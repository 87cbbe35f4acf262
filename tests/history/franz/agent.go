// agent BOOTSTRAP TOPIC executes the commands of workload.py with franz-go (transaction protocol 2).
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

type request struct {
	Command         string
	TransactionalID string `json:"transactional_id"`
	TimeoutMs       int    `json:"timeout_ms"`
	Records         [][2]int
	Group           string
	Commit          bool
	Offsets         []int64
}

type agent struct {
	bootstrap, topic, transactionalID string
	timeout                           time.Duration
	producer, consumer                *kgo.Client
}

// replace closes a client, if there is one, and returns a new one.
func (a *agent) replace(old *kgo.Client, options ...kgo.Opt) *kgo.Client {
	if old != nil {
		go old.Close()
	}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(a.bootstrap, ",")...),
		kgo.MetadataMinAge(250*time.Millisecond), kgo.MetadataMaxAge(3*time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond }),
		kgo.RequestTimeoutOverhead(time.Second), kgo.DialTimeout(time.Second), // Faults outlast these, and cause retries.
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)))...)
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func (a *agent) init(ctx context.Context) error {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.TxnOffsetCommit.Int16(), 5) // Later versions need topic IDs.
	options := []kgo.Opt{kgo.MaxVersions(versions), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProduceRequestTimeout(time.Second), kgo.ProducerBatchCompression(kgo.NoCompression())}
	if a.transactionalID != "" {
		options = append(options, kgo.TransactionalID(a.transactionalID), kgo.TransactionTimeout(a.timeout))
	}
	a.producer = a.replace(a.producer, options...)
	_, _, err := a.producer.ProducerID(ctx)
	return err
}

func (a *agent) send(ctx context.Context, pairs [][2]int) []*int64 {
	records, offsets, indexes := make([]*kgo.Record, len(pairs)), make([]*int64, len(pairs)), map[*kgo.Record]int{}
	for i, pair := range pairs {
		records[i] = &kgo.Record{Topic: a.topic, Partition: int32(pair[0]), Value: []byte(strconv.Itoa(pair[1]))}
		indexes[records[i]] = i
	}
	for _, result := range a.producer.ProduceSync(ctx, records...) {
		if result.Err == nil {
			offsets[indexes[result.Record]] = &result.Record.Offset
		} else {
			log.Printf("value %s: %v", result.Record.Value, result.Err)
		}
	}
	return offsets
}

// offset sends the request itself, because franz-go commits offsets only for members of a group.
func (a *agent) offset(ctx context.Context, group string) (err error) {
	commit := kmsg.NewPtrTxnOffsetCommitRequest()
	if commit.ProducerID, commit.ProducerEpoch, err = a.producer.ProducerID(ctx); err != nil {
		return err
	}
	commit.TransactionalID, commit.Group = a.transactionalID, group
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{
		{Topic: a.topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}}}
	response, err := commit.RequestWith(ctx, a.producer)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}

func (a *agent) seek(offsets []int64) {
	starts := map[int32]kgo.Offset{}
	for partition, offset := range offsets {
		starts[int32(partition)] = kgo.NoResetOffset().At(offset)
	}
	a.consumer = a.replace(a.consumer, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{a.topic: starts}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(time.Second))
}

func (a *agent) poll() ([][3]int64, error) {
	fetches, records := a.consumer.PollFetches(nil), [][3]int64{} // Without a context, it does not wait.
	fetches.EachRecord(func(record *kgo.Record) {
		value, err := strconv.ParseInt(string(record.Value), 10, 64)
		if err != nil {
			log.Fatal(err)
		}
		records = append(records, [3]int64{int64(record.Partition), record.Offset, value})
	})
	return records, fetches.Err()
}

func (a *agent) execute(r request) (result any, err error) {
	if r.Command == "init" {
		a.transactionalID, a.timeout = r.TransactionalID, time.Duration(r.TimeoutMs)*time.Millisecond
	}
	ctx, cancel := context.WithTimeout(context.Background(), a.timeout)
	defer cancel()
	switch r.Command {
	case "init":
		err = a.init(ctx)
	case "begin":
		err = a.producer.BeginTransaction()
	case "send":
		result = a.send(ctx, r.Records)
	case "offset":
		err = a.offset(ctx, r.Group)
	case "end":
		err = a.producer.EndTransaction(ctx, kgo.TransactionEndTry(r.Commit))
	case "seek":
		a.seek(r.Offsets)
	case "poll":
		result, err = a.poll()
	default:
		log.Fatalf("unknown command %q", r.Command)
	}
	return result, err
}

func main() {
	a := agent{bootstrap: os.Args[1], topic: os.Args[2]}
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var r request
		if input.Decode(&r) != nil {
			return
		}
		result, err := a.execute(r)
		response := map[string]any{"result": result}
		if err != nil {
			response = map[string]any{"error": err.Error()}
		}
		if output.Encode(response) != nil {
			return
		}
	}
}
