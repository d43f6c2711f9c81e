//! The types of what the release adds to the exports. `make_signatures.py` wrote this file, and it never changes.

#![allow(warnings)]

fn any<T>() -> T {
    unreachable!("this code is only compiled")
}

fn ringraft_bench_1() {
    if let ringraft_bench::BenchError::Plot { 0: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const ringraft_page::plot::PlotError = it; }
}

fn ringraft_page_1() {
    || { let _: std::string::String = ringraft_page::html::document(any::<&str>(), any::<&str>()); };
}

fn ringraft_page_2() {
    || { let _: std::string::String = ringraft_page::html::escaped(any::<&str>()); };
}

fn ringraft_page_3() {
    || { let _: () = ringraft_page::html::figure(any::<&mut std::string::String>(), any::<&str>(), any::<std::option::Option<&str>>(), any::<&str>()); };
}

fn ringraft_page_4() {
    || { let _: () = ringraft_page::html::paragraph(any::<&mut std::string::String>(), any::<&str>(), any::<&str>()); };
}

fn ringraft_page_5() {
    || { let _: () = ringraft_page::html::table(any::<&mut std::string::String>(), any::<&[std::string::String]>(), any::<&[&[std::string::String]]>()); };
}

fn ringraft_page_7() {
    if let ringraft_page::plot::Moments { name: it, .. } = any::<&ringraft_page::plot::Moments>() { let _: *const &str = it; }
    if let ringraft_page::plot::Moments { at_s: it, .. } = any::<&ringraft_page::plot::Moments>() { let _: *const std::vec::Vec<f64> = it; }
}

fn ringraft_page_8() {
    if let ringraft_page::plot::OverTime { title: it, .. } = any::<&ringraft_page::plot::OverTime>() { let _: *const &str = it; }
    if let ringraft_page::plot::OverTime { y: it, .. } = any::<&ringraft_page::plot::OverTime>() { let _: *const &str = it; }
    if let ringraft_page::plot::OverTime { logarithmic: it, .. } = any::<&ringraft_page::plot::OverTime>() { let _: *const bool = it; }
    if let ringraft_page::plot::OverTime { lines: it, .. } = any::<&ringraft_page::plot::OverTime>() { let _: *const std::vec::Vec<ringraft_page::plot::PlotLine> = it; }
    if let ringraft_page::plot::OverTime { moments: it, .. } = any::<&ringraft_page::plot::OverTime>() { let _: *const std::vec::Vec<ringraft_page::plot::Moments> = it; }
}

fn ringraft_page_10() {
    if let ringraft_page::plot::PlotLine { name: it, .. } = any::<&ringraft_page::plot::PlotLine>() { let _: *const &str = it; }
    if let ringraft_page::plot::PlotLine { points: it, .. } = any::<&ringraft_page::plot::PlotLine>() { let _: *const std::vec::Vec<(f64, f64)> = it; }
}

fn ringraft_page_11() {
    if let ringraft_page::plot::Series { name: it, .. } = any::<&ringraft_page::plot::Series>() { let _: *const std::string::String = it; }
    if let ringraft_page::plot::Series { histogram: it, .. } = any::<&ringraft_page::plot::Series>() { let _: *const &_ = it; }
}

fn ringraft_page_12() {
    || { let _: std::result::Result<std::string::String, ringraft_page::plot::PlotError> = ringraft_page::plot::over_rate(any::<&str>(), any::<&str>(), any::<&[ringraft_page::plot::PlotLine]>()); };
}

fn ringraft_page_13() {
    || { let _: std::result::Result<std::string::String, ringraft_page::plot::PlotError> = ringraft_page::plot::over_time(any::<&ringraft_page::plot::OverTime>()); };
}

fn ringraft_page_14() {
    || { let _: std::result::Result<std::string::String, ringraft_page::plot::PlotError> = ringraft_page::plot::svg(any::<&str>(), any::<&[ringraft_page::plot::Series]>()); };
}
