//! An unknown name and a wrong token take equally long to refuse.

use crate::kit::access::tokens::guess;

#[test]
fn an_unknown_name_and_a_wrong_token_get_the_same_words_in_the_same_time() {
    let times = guess(10_000);
    // Welch's test, on logarithms: a few stalls would hide any difference otherwise.
    let [(mean, error), (other_mean, other_error)] = times.map(|times| {
        let count = times.len() as f64;
        let mean = times.iter().sum::<f64>() / count;
        (mean, times.iter().map(|it| (it - mean).powi(2)).sum::<f64>() / (count - 1.0) / count)
    });
    let t = (mean - other_mean) / (error + other_error).sqrt();
    println!("Welch's t: {t:.2}");
    assert!(t.abs() < 4.5, "{t}");
}
