//! Benchmarks the disks of a session, whose older bytes go to a temporary file.

use bytes::Bytes;
use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use trial_disk::{SimDisk, SwapFile};
use trial_node::{Disk, FileId};

/// The size of a batch, in bytes.
const BATCH: u64 = 1 << 20;
const BATCHES: u64 = 64;

/// Writes the same batches to three disks, which share a new swap file.
fn replicate(batches: &[Bytes]) -> [(SimDisk, FileId); 3] {
    let swap = SwapFile::new(tempfile::tempfile().expect("a temporary file"));
    let mut replicas = [(); 3].map(|()| {
        let mut disk = SimDisk::new();
        disk.swap_to(swap.clone());
        let file = disk.open("log", true).expect("the disk has no fault");
        (disk, file)
    });

    for batch in batches {
        for (disk, file) in &mut replicas {
            disk.append(*file, std::slice::from_ref(batch)).expect("the disk has no fault");
        }
    }
    replicas
}

fn swapping(criterion: &mut Criterion) {
    let batches = Vec::from_iter((0..BATCHES).map(|fill| Bytes::from(vec![fill as u8; BATCH as usize])));
    let mut group = criterion.benchmark_group("swap");
    group.throughput(Throughput::Bytes(BATCHES * BATCH));
    group.bench_function("write three replicas", |bencher| bencher.iter(|| replicate(&batches)));

    let [(mut disk, file), ..] = replicate(&batches);
    group.bench_function("read back", |bencher| {
        bencher.iter(|| {
            for index in 0..BATCHES {
                disk.read(file, index * BATCH, BATCH).expect("the disk has no fault");
            }
        });
    });
}

criterion_group!(benches, swapping);
criterion_main!(benches);
