package graph_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
)

// The server gives an eighth of its memory to the large answers that clients have not read yet.
const (
	copiesInLargeAnswer     = 30 // of an entry of 28 kB
	memoryForOneLargeAnswer = 8 * mebibyte
)

// While a client that has stopped reading holds the memory for large answers, another large answer waits, and a small
// one passes. The server disconnects the stalled client, and then sends the waiting answer.
func TestLargeAnswer_WaitsUntilAStalledClientIsDisconnected(t *testing.T) {
	// The cases are a query, a mutation and a subscription over each protocol. The discovery feed has one entry of 28
	// kB, and an operation makes its answer large by selecting that entry many times.
	for _, test := range operationsForCopiesOfEntry(copiesInLargeAnswer) {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServerWithLargeEntry(t, memoryForOneLargeAnswer)
				server.sendWithoutReading(t, test.protocol, test.query) // this client never reads

				secondClient := server.sendWithoutReading(t, test.protocol, test.query)
				wantAnswerMemory(t, server, answerMemory{InUse: true, WaitingAnswers: 1})
				smallAnswer := server.sendAndRead(t, overHTTP, queryForCopiesOfEntry(1))
				wantCopiesOfEntry(t, smallAnswer, 1)

				for server.Stats().Stalled == 0 { // until the server has disconnected the first client
					time.Sleep(time.Second)
				}
				wantCopiesOfEntry(t, readAnswer(t, secondClient), copiesInLargeAnswer)

				time.Sleep(time.Minute)
				wantAnswerMemory(t, server, answerMemory{InUse: false, WaitingAnswers: 0})
			})
		})
	}
}

// A client that reads slowly may hold the memory for large answers for a minute. Another large answer waits for 30
// seconds, and then fails with an error that says whether its operation has had an effect.
func TestLargeAnswer_FailsAfterWaitingForASlowClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newServerWithLargeEntry(t, memoryForOneLargeAnswer)
		// The cases are a query, a mutation and a subscription over each protocol. Each makes its answer large by
		// selecting the server's one entry of 28 kB many times.
		for _, test := range operationsForCopiesOfEntry(copiesInLargeAnswer) {
			t.Log(test.name)
			slowAnswer := server.sendWithoutReading(t, test.protocol, test.query).beginAnswer(t) // holds the memory
			waitingClient := server.sendWithoutReading(t, test.protocol, test.query)

			readSlowly(slowAnswer, 31*time.Second) // a second longer than the other answer may wait

			wantError := "this one was not processed"
			if test.isMutation {
				wantError = "the mutation was executed"
			}
			wantContainsOnce(t, readAnswer(t, waitingClient), wantError)
			wantAnswerMemory(t, server, answerMemory{InUse: true, WaitingAnswers: 0}) // the slow client still holds it

			// After a minute in all, the server disconnects the slow client.
			readSlowly(slowAnswer, 30*time.Second)
			wantAnswerMemory(t, server, answerMemory{InUse: false, WaitingAnswers: 0})
		}
	})
}

// An answer that needs more than a quarter of the server's memory is refused. One just below that limit is sent,
// although it exceeds the eighth that large answers share.
func TestLargeAnswer_IsRefusedIfTheMemoryCannotHoldIt(t *testing.T) {
	const (
		memory        = 3 * mebibyte // a quarter is 786 kB
		tooManyCopies = 30           // 840 kB
		fittingCopies = 25           // 700 kB
	)
	synctest.Test(t, func(t *testing.T) {
		// The discovery feed has one entry of 28 kB. An operation sets the size of its answer by how often it selects
		// that entry. The cases are a query, a mutation and a subscription over each protocol.
		server := newServerWithLargeEntry(t, memory)
		for _, test := range operationsForCopiesOfEntry(tooManyCopies) {
			t.Log(test.name)

			refused := server.sendAndRead(t, test.protocol, test.query)
			fitting := server.sendAndRead(t, overHTTP, queryForCopiesOfEntry(fittingCopies))

			wantContainsOnce(t, refused, `"code":"LIMIT","limit":"answer"`)
			wantCopiesOfEntry(t, fitting, fittingCopies)
			wantAnswerMemory(t, server, answerMemory{InUse: false, WaitingAnswers: 0}) // both have freed their memory
		}
	})
}

// Answers of ordinary size and the answers to agents have their own shares of the memory. They do not wait when large
// answers have used up theirs.
func TestLargeAnswer_DelaysNeitherAgentsNorOrdinaryAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const (
			copiesInOrdinaryAnswer = 4  // of the entry of 28 kB; on this server, an answer is large from 256 KiB
			mostClients            = 20 // ends the loop if no answer ever waits
		)
		server := newServerWithLargeEntry(t, 64*mebibyte)
		// Clients ask for large answers and do not read them, until one answer has to wait.
		for server.Stats().WaitingAnswers == 0 && server.Stats().Operations < mostClients {
			server.sendWithoutReading(t, overHTTP, queryForCopiesOfEntry(copiesInLargeAnswer))
		}

		ordinaryClient := server.sendWithoutReading(t, overHTTP, queryForCopiesOfEntry(copiesInOrdinaryAnswer))
		server.caller = model.Principal{Name: "agent", Role: model.NodeAgent}
		largeQueryOfAgent := `{ __schema { types { ` + repeatWithAliases("description", 30) + `} } }`
		agent := server.sendWithoutReading(t, overHTTP, largeQueryOfAgent)

		wantAnswerMemory(t, server, answerMemory{InUse: true, WaitingAnswers: 1}) // no further answer waits
		wantCopiesOfEntry(t, readAnswer(t, ordinaryClient), copiesInOrdinaryAnswer)
		if answer := readAnswer(t, agent); len(answer) < mebibyte/2 {
			t.Errorf("the agent got %d bytes, want a large answer: %.300s", len(answer), answer)
		}
	})
}

// A shortcut is hand-written code that answers a repeated lookup in the discovery feed without gqlgen. Its answer holds
// memory like any other until the client has read it. A lookup whose answer has become too large for the shortcut goes
// to gqlgen again.
func TestLargeAnswer_OfAShortcutHoldsMemoryToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const copies = 10 // the lookup selects each entry of 28 kB this many times
		server := newServerWithLargeEntry(t, 64*mebibyte)
		lookUp := queryForCopiesOfEntry(copies)
		server.mustExecute(t, lookUp) // only repetitions take the shortcut

		for _, protocol := range []protocol{overHTTP, overWebSocket} {
			client := server.sendWithoutReading(t, protocol, lookUp)
			wantAnswerMemory(t, server, answerMemory{InUse: true})
			wantCopiesOfEntry(t, readAnswer(t, client), copies)
			wantAnswerMemory(t, server, answerMemory{InUse: false})
		}
		wantEqual(t, "lookups that took the shortcut: one for each protocol", 2, server.Stats().Shortcuts)

		// Five more entries make the answer too large for the shortcut. The answer is still complete.
		const entries = 6
		for port := firstPort + 1; port < firstPort+entries; port++ {
			server.mustExecute(t, mutationOfLargeEntry(port, "port")) // registers an entry with another port
		}
		wantCopiesOfEntry(t, server.sendAndRead(t, overHTTP, lookUp), entries*copies)
		wantEqual(t, "lookups that took the shortcut: no further one", 2, server.Stats().Shortcuts)
	})
}

// While a large event waits for memory, other operations on the same WebSocket get their answers. Later events of its
// own subscription do not overtake it.
func TestLargeAnswer_AWaitingEventBlocksNoSocketAndKeepsItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// The discovery feed has one entry of 28 kB, and an operation makes its answer large by selecting that entry
		// many times. An HTTP client does not read such an answer, and so holds all memory for large answers.
		server := newServerWithLargeEntry(t, memoryForOneLargeAnswer)
		holderOfMemory := server.sendWithoutReading(t, overHTTP, queryForCopiesOfEntry(copiesInLargeAnswer))

		// The subscription begins with two events: a large one with the entry, which must wait for memory, and then the
		// small event SYNCED, which ends the present state.
		socket := server.openWebSocket(t)
		socket.sendOperation(t, "subscription", subscriptionForCopiesOfEntry(copiesInLargeAnswer))

		// A query on the same socket gets its data and its closing message "complete". Neither event comes first.
		socket.sendOperation(t, "query", `{ __typename }`)
		wantContainsOnce(t, readAnswer(t, socket), `"__typename":"Query"`)
		wantContainsOnce(t, readAnswer(t, socket), `"type":"complete"`)

		// The HTTP client reads its answer, which frees the memory.
		wantCopiesOfEntry(t, readAnswer(t, holderOfMemory), copiesInLargeAnswer)

		// Now the two events arrive in their order, although SYNCED needed no memory and could have been sent earlier.
		wantCopiesOfEntry(t, readAnswer(t, socket), copiesInLargeAnswer)
		wantContainsOnce(t, readAnswer(t, socket), `"type":"SYNCED"`)
	})
}

// gqlgen needs memory for each object in an answer. So an answer with many objects counts as large although its text is
// short: it waits for memory, and is refused beyond the limit.
func TestLargeAnswer_CountsItsObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const manyObjects = `types { fields { d: isDeprecated } }` // one for each field in the schema
		server := newServerWithLargeEntry(t, 32*mebibyte)
		wantData := server.mustExecute(t, `{ __schema { `+manyObjects+` } }`) // while the memory is still free
		// These clients never read their large answers, and so hold most of the memory.
		for range 3 {
			server.sendWithoutReading(t, overHTTP, queryForCopiesOfEntry(copiesInLargeAnswer))
		}

		client := server.sendWithoutReading(t, overHTTP, `{ __schema { `+manyObjects+` } }`)
		wantAnswerMemory(t, server, answerMemory{InUse: true, WaitingAnswers: 1})
		time.Sleep(11 * time.Second) // the server disconnects a stalled HTTP client after 10 s
		wantContainsOnce(t, readAnswer(t, client), wantData)

		// These objects need more than the limit for one answer, which is a quarter of the server's memory.
		fiveTimesAsMany := server.sendAndRead(t, overHTTP, `{ __schema { `+repeatWithAliases(manyObjects, 5)+` } }`)
		wantContainsOnce(t, fiveTimesAsMany, `"limit":"answer"`)
	})
}

// If one field of a large answer fails, the client gets that error together with all other data.
func TestLargeAnswer_KeepsItsErrors(t *testing.T) {
	const copies = 10 // the query selects the entry this many times
	api := newAPI(t)
	api.mustExecute(t, mutationOfLargeEntry(firstPort, "port")) // registers an entry of 28 kB in the discovery feed
	api.registerNode(t, "n1")

	// The first field fails, because the size of a page can't be negative.
	got := api.execute(t, `{
		invalid: node(id: "n1") { changes(first: -1) { revision } }
		large: registrations { entries { `+repeatWithAliases("annotations", copies)+` } }
	}`, nil)

	wantErrorCode(t, got, model.Invalid)
	wantCopiesOfEntry(t, string(got.Data), copies)
}
