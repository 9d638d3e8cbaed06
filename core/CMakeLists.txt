gf_library(core
  alloc.c alloc_paced.c defrag.c
  assert.c buf.c bytes.c chunks.c double.c error.c extent.c fiber.c hash_paced.c
  histogram.c log.c option.c pace.c pages.c reserve.c share.c slab.c
)
target_sources(gf_core PRIVATE
  core.c daemon.c driver_ask.c
  driver_epoll.c driver_posix.c driver_posix_disk.c driver_posix_input.c driver_posix_thread.c
  driver_posix_file.c driver_posix_names.c driver_sweep.c driver_uring.c driver_uring_buffers.c
  driver_uring_ring.c
  driver_uring_file.c driver_uring_input.c beacon.c crash.c here.c mesh.c ring.c thread.c timer.c visit.c
  text.c tls.c tls_context.c tls_session.c tls_stream.c
  inputs.c multicast.c program.c ration.c tls_psk.c tls_socket.c
)
# These use thread-local variables, and their callers may change threads (visit.h).
set_source_files_properties(alloc.c here.c log.c reserve.c PROPERTIES COMPILE_OPTIONS -fno-lto)
gf_always_optimise(bytes.c option.c)
find_library(URING_LIBRARY uring REQUIRED)
target_link_libraries(gf_core PRIVATE ${URING_LIBRARY})
find_package(OpenSSL 3.0 REQUIRED GLOBAL)
target_link_libraries(gf_core PRIVATE OpenSSL::SSL)
find_package(Threads REQUIRED)
target_link_libraries(gf_core PUBLIC Threads::Threads PRIVATE m)

# xxHash is used as a header only; core/hash.h is inlined by every folder.
find_path(XXHASH_INCLUDE xxhash.h REQUIRED)
target_include_directories(gf_core SYSTEM PUBLIC ${XXHASH_INCLUDE})
if(GF_VERIFY)
  set_source_files_properties(hash_paced.c PROPERTIES COMPILE_OPTIONS "-O3;-UXXH_NO_INLINE_HINTS")
endif()

if(GF_SYSTEM_ALLOC)
  target_compile_definitions(gf_core PRIVATE GF_SYSTEM_ALLOC)
else()
  find_path(MIMALLOC_INCLUDE mimalloc.h REQUIRED)
  find_library(MIMALLOC_LIBRARY mimalloc REQUIRED)
  target_include_directories(gf_core SYSTEM PRIVATE ${MIMALLOC_INCLUDE})
  target_link_libraries(gf_core PRIVATE ${MIMALLOC_LIBRARY})
endif()
