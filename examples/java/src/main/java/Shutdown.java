/** Lets the thread that has created it finish its work after Ctrl+C. */
final class Shutdown {
    private volatile boolean requested;

    Shutdown() {
        var worker = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            requested = true;
            try {
                worker.join();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }));
    }

    boolean requested() {
        return requested;
    }
}
