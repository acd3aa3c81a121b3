//! Connection threads with batched cross-thread wake-ups.
//!
//! Each thread has its own runtime, and a connection is pinned to one thread. Waking a task on
//! another runtime costs a system call, and the task would start with only the first of many
//! requests or responses ready. A thread therefore collects these wake-ups while it runs its ready
//! tasks, and then delivers them as a batch.

use std::cell::OnceCell;
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::mpsc::sync_channel;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Wake, Waker};

use futures_util::task::AtomicWaker;
use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;
use tokio::task::JoinSet;

/// A port's connection threads. Dropping this value shuts them down, along with their tasks.
#[derive(Debug, Default)]
pub struct ConnectionThreads {
    threads: Vec<(ConnectionThread, oneshot::Sender<()>)>,
    /// Forwards wake-ups from all other threads in the process.
    task: JoinSet<()>,
}

/// A handle to a connection thread. Its reference count measures the thread's load.
#[derive(Clone, Debug)]
pub struct ConnectionThread(Arc<Handle>);

/// A connection thread's pending wake-ups.
#[derive(Debug, Default)]
struct Wakeups {
    /// Wake-ups that other threads have queued for this thread's tasks.
    incoming: WakeBatch,
    /// Wake-ups that this thread has queued for other threads' tasks.
    outgoing: WakeBatch,
}

/// Collects wakers, which a task then wakes together.
#[derive(Debug, Default)]
struct WakeBatch {
    wakers: Mutex<Vec<Waker>>,
    task: AtomicWaker,
}

/// Passes the waker of a task to a function, instead of waking the task.
struct RedirectingWaker<F> {
    task: Waker,
    redirect: Arc<F>,
}

thread_local! {
    /// Set only on connection threads.
    static WAKEUPS: OnceCell<Arc<Wakeups>> = const { OnceCell::new() };
}

impl ConnectionThreads {
    /// Starts `count` threads. Each runs a task created by `background_task`, and holds a value
    /// created by `guard` until all its tasks have been dropped.
    pub fn start<F, G>(
        count: usize,
        background_task: impl Fn() -> F,
        guard: impl Fn() -> G,
    ) -> io::Result<Self>
    where
        F: Future<Output = ()> + Send + 'static,
        G: Send + 'static,
    {
        let mut pool = Self::default();
        let external = Arc::new(WakeBatch::default());
        for _ in 0..count {
            let (stop, stopped) = oneshot::channel();
            let (report, started) = sync_channel(1);
            let work = run(Arc::clone(&external), background_task(), stopped);
            let guard = guard();
            std::thread::Builder::new().name("connections".to_owned()).spawn(move || {
                let runtime = match Builder::new_current_thread().enable_all().build() {
                    Ok(runtime) => runtime,
                    Err(error) => {
                        drop(report.send(Err(error)));
                        return;
                    }
                };
                drop(report.send(Ok(runtime.handle().clone())));
                runtime.block_on(work);
                runtime.shutdown_background();
                drop(guard);
            })?;
            let runtime = started.recv().map_err(io::Error::other)??;
            pool.threads.push((ConnectionThread(Arc::new(runtime)), stop));
        }
        pool.task.spawn(async move { external.run().await });
        Ok(pool)
    }

    /// The thread with the fewest connections, if there is any thread.
    pub fn choose(&self) -> Option<ConnectionThread> {
        let threads = self.threads.iter().map(|(thread, _stop)| thread);
        threads.min_by_key(|thread| Arc::strong_count(&thread.0)).cloned()
    }
}

impl ConnectionThread {
    /// The runtime of the thread. The sockets and timers of its connections must belong to it.
    pub fn runtime(&self) -> &Handle {
        &self.0
    }
}

/// Runs a thread's background tasks.
async fn run(
    external: Arc<WakeBatch>,
    background_task: impl Future<Output = ()> + Send + 'static,
    stopped: oneshot::Receiver<()>,
) {
    let wakeups = WAKEUPS.with(|cell| Arc::clone(cell.get_or_init(Arc::default)));
    let local = Arc::clone(&wakeups);
    let mut tasks = JoinSet::new();
    tasks.spawn(background_task);
    tasks.spawn(async move { local.outgoing.run().await });
    tasks.spawn(redirect_wakeups(async move { wakeups.incoming.run().await }, move |task| {
        with_local_wakeups(|local| local.map_or(&*external, |local| &local.outgoing).push(task));
    }));
    stopped.await.unwrap_or_default();
}

/// Runs a task's future, and batches its wake-ups from other threads. Use this for tasks that run
/// on a connection thread, or are often woken by one.
pub async fn with_batched_wakeups<F: Future>(future: F) -> F::Output {
    let owner = WAKEUPS.with(|local| local.get().cloned());
    let redirect = move |task: &Waker| {
        with_local_wakeups(|local| match (local, &owner) {
            (Some(local), Some(owner)) if Arc::ptr_eq(local, owner) => task.wake_by_ref(),
            (_, Some(owner)) => owner.incoming.push(task),
            (Some(local), None) => local.outgoing.push(task),
            (None, None) => task.wake_by_ref(),
        });
    };
    redirect_wakeups(future, redirect).await
}

/// Calls the function with the current thread's wake-ups, if it is a connection thread.
fn with_local_wakeups<R>(function: impl Fn(Option<&Arc<Wakeups>>) -> R) -> R {
    WAKEUPS.try_with(|local| function(local.get())).unwrap_or_else(|_thread_exiting| function(None))
}

async fn redirect_wakeups<F: Future>(
    future: F,
    redirect: impl Fn(&Waker) + Send + Sync + 'static,
) -> F::Output {
    let mut future = pin!(future);
    let redirect = Arc::new(redirect);
    let mut wakers: Option<(Waker, Waker)> = None;
    poll_fn(|context| {
        let task = context.waker();
        wakers.take_if(|(cached, _)| !cached.will_wake(task));
        let (_, waker) = wakers.get_or_insert_with(|| {
            let waker = RedirectingWaker { task: task.clone(), redirect: Arc::clone(&redirect) };
            (task.clone(), Arc::new(waker).into())
        });
        future.as_mut().poll(&mut Context::from_waker(waker))
    })
    .await
}

impl<F: Fn(&Waker)> Wake for RedirectingWaker<F> {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        (self.redirect)(&self.task);
    }
}

impl WakeBatch {
    fn push(&self, task: &Waker) {
        let mut wakers = self.lock();
        wakers.push(task.clone());
        let is_first = wakers.len() == 1;
        drop(wakers);
        if is_first {
            self.task.wake();
        }
    }

    /// Wakes the collected tasks, and never returns.
    async fn run(&self) {
        let mut batch = Vec::new();
        poll_fn(|context| -> Poll<()> {
            self.task.register(context.waker());
            std::mem::swap(&mut batch, &mut *self.lock());
            batch.drain(..).for_each(Waker::wake);
            Poll::Pending
        })
        .await;
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Waker>> {
        self.wakers.lock().expect("the lock is never poisoned")
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;
    use std::time::Duration;

    use tokio::sync::mpsc;
    use tokio::time::timeout;

    use super::*;

    const TIMEOUT: Duration = Duration::from_mins(1);

    #[tokio::test]
    async fn new_connection_goes_to_the_thread_with_the_fewest() {
        let threads = ConnectionThreads::start(2, pending, || ()).unwrap();
        let [first, second] = [(); 2].map(|()| threads.choose().unwrap());
        assert_ne!(first.runtime().id(), second.runtime().id());
        let free = second.runtime().id();
        drop(second);
        assert_eq!(threads.choose().unwrap().runtime().id(), free);
        assert!(ConnectionThreads::default().choose().is_none());
    }

    async fn add_one(mut numbers: mpsc::Receiver<u32>, sums: mpsc::Sender<u32>) {
        while let Some(number) = numbers.recv().await {
            sums.send(number + 1).await.unwrap();
        }
    }

    /// Some numbers come from a thread without a runtime.
    async fn send_around(first: mpsc::Sender<u32>, mut last: mpsc::Receiver<u32>) {
        for number in 0..2000 {
            let first = first.clone();
            if number % 100 == 0 {
                std::thread::spawn(move || first.blocking_send(number));
            } else {
                first.send(number).await.unwrap();
            }
            assert_eq!(last.recv().await, Some(number + 3));
        }
    }

    #[tokio::test]
    async fn no_wakeup_between_threads_is_lost() {
        let threads = ConnectionThreads::start(2, pending, || ()).unwrap();
        let (first, mut last) = mpsc::channel(1);
        let mut tasks = JoinSet::new();
        for thread in [(); 3].map(|()| threads.choose().unwrap()) {
            let (sums, next) = mpsc::channel(1);
            let adding = add_one(std::mem::replace(&mut last, next), sums);
            tasks.spawn_on(with_batched_wakeups(adding), thread.runtime());
        }
        timeout(TIMEOUT, with_batched_wakeups(send_around(first, last))).await.unwrap();
    }

    #[tokio::test]
    async fn thread_drops_its_tasks_before_its_guard() {
        let (guard, mut guards) = mpsc::channel::<()>(1);
        let (held, mut holders) = mpsc::channel::<()>(1);
        let threads = ConnectionThreads::start(1, pending, || guard.clone()).unwrap();
        let mut tasks = JoinSet::new();
        tasks.spawn_on(async move { held.closed().await }, threads.choose().unwrap().runtime());
        drop((threads, guard));
        assert_eq!(timeout(TIMEOUT, guards.recv()).await.unwrap(), None);
        assert_eq!(holders.try_recv(), Err(mpsc::error::TryRecvError::Disconnected));
    }
}
